mod probes;

use althing_sdk::{
    extension,
    extension::{Client, Event, Extension, Job, Progress, Result, serde_json::Value},
    info,
};

struct Probes;

impl Extension for Probes {
    fn init(client: &Client) -> Result<Self> {
        play_setting(client, "in_init");
        Ok(Self)
    }

    fn on_event(&mut self, client: &Client, _: Event) -> Result<Progress> {
        play_setting(client, "in_event");
        Ok(Progress::Done)
    }

    fn on_job(&mut self, _: &Client, job: Job) -> Result<Value> {
        Ok(job.arguments["echo"].clone())
    }
}

fn play_setting(client: &Client, name: &str) {
    let probe = &client.config().settings[name];
    if !probe.is_empty() {
        info!("answer: {}", probes::play(probe, || entries(client).unwrap()));
    }
}

fn entries(client: &Client) -> Result<Vec<String>> {
    let bytes = client.content(&client.get_entry("/notes/page")?)?;
    Ok(String::from_utf8_lossy(&bytes).lines().map(str::to_owned).collect())
}

extension!(Probes);
