//! The operations that list and open apps, and manage webhooks.

use crate::api::{
    self, AppList, AppListed, AppOpenInput, AppOpened, HookCreateInput, HookCreated, HookList,
    HookListInput, HookListed, HookRevokeInput, HookRevoked,
};
use crate::hook::store::{Created, Installed, PREFIX};
use crate::hosts::Origin;
use crate::visit::sessions::{Landing, Visitor};
use crate::visit::{SIGN_IN, may_visit, not_invited};
use crate::{Apps, HOOKS};
use althing_context::access::need;
use althing_context::records::check_name;
use althing_extensions::{App, extension_of, visit_grant};
use althing_operations::{
    Context, GrantTemplate, Nothing, Operation, RequiredGrant, Requirement, with,
};
use althing_protocol::{Error, Kind, Result};
use althing_realm::Freshness;
use serde_json::json;
use std::sync::Arc;

pub(crate) fn all(apps: &Arc<Apps>) -> Vec<Operation> {
    let visit = visit_grant("");
    vec![
        Operation::query(
            api::APP_LIST,
            "Lists the apps that the caller may visit.",
            GrantTemplate::none(),
            |_: &Nothing| Ok(None::<RequiredGrant>),
            with(apps, list),
        ),
        Operation::local_action(
            api::APP_OPEN,
            "Makes an address that signs a browser in to an app as the caller. It works once, within a minute.",
            Requirement::new(&visit.program, &visit.method).at_input("name"),
            |input: &AppOpenInput| check_name("app", &input.name).map(|()| visit_grant(&input.name)),
            with(apps, open),
        )
        .example(json!({"name": "shopping", "origin": "https://home.local:3000"})),
        Operation::local_action(
            api::APP_SIGN_OUT,
            "Signs the caller's token out of all apps, in every browser.",
            GrantTemplate::none(),
            |_: &Nothing| Ok(None::<RequiredGrant>),
            with(apps, sign_out),
        ),
        Operation::needing(
            api::HOOK_CREATE,
            "Makes a secret address at which an app takes webhooks. It is shown only once.",
            need("put", PREFIX),
            with(apps, create_hook),
        )
        .example(json!({"app": "bell", "label": "front-door"})),
        Operation::needing(
            api::HOOK_LIST,
            "Lists the webhooks of apps, without their secrets.",
            need("list", PREFIX),
            with(apps, list_hooks),
        )
        .example(json!({"app": "bell"})),
        Operation::needing(
            api::HOOK_REVOKE,
            "Revokes a webhook at every member.",
            need("put", PREFIX),
            with(apps, revoke_hook),
        )
        .example(json!({"app": "bell", "id": "front-door"})),
    ]
}

async fn list(apps: Arc<Apps>, context: Context, _: Nothing) -> Result<AppList> {
    check_is_person(&apps, &context)?;
    let directory = apps.address.directory();
    let mut listed = Vec::new();
    for app in &apps.all(context.read).await? {
        if may_visit(&apps.node.realm, &context.caller.key, &app.name)? {
            let origin = apps.site.app_origin(&directory, &app.name, None)?;
            listed.push(AppListed {
                name: app.name.clone(),
                title: app.http.title.clone().unwrap_or_else(|| app.name.clone()),
                description: app.description.clone(),
                url: format!("{origin}/"),
                is_disabled: app.is_disabled,
                advice: directory.app_advice(&app.name, &origin.host),
            });
        }
    }
    Ok(AppList { apps: listed })
}

async fn open(apps: Arc<Apps>, context: Context, input: AppOpenInput) -> Result<AppOpened> {
    check_is_person(&apps, &context)?;
    let page = input.origin.as_deref().map(Origin::parse).transpose()?;
    let landing = Landing::new(input.path.as_deref(), input.state)?;
    let app = current(&apps, &input.name).await?;
    if !may_visit(&apps.node.realm, &context.caller.key, &app.name)? {
        return Err(not_invited(&app.name));
    }
    if app.has_contract {
        apps.provide_device(&context, &app).await?;
    }
    // A new app needs its certificate before the browser arrives.
    apps.announce();
    let directory = apps.address.refresh().await?;
    let usual = apps.site.app_origin(&directory, &app.name, page.as_ref())?;
    let origin = match input.spare {
        Some(true) => apps.site.spare_origin(&directory, &app.name, &usual).unwrap_or(usual),
        _ => usual,
    };
    let visitor = Visitor::new(&context.caller, &app.name, app.installation);
    let ticket = apps.sessions.issue_ticket(visitor, landing).await?;
    Ok(AppOpened {
        url: format!("{origin}{SIGN_IN}?ticket={ticket}"),
        advice: directory.app_advice(&app.name, &origin.host),
    })
}

async fn sign_out(apps: Arc<Apps>, context: Context, _: Nothing) -> Result<Nothing> {
    check_is_person(&apps, &context)?;
    apps.sessions.end_all(&context.caller.key).await?;
    Ok(Nothing {})
}

fn check_is_person(apps: &Apps, context: &Context) -> Result<()> {
    if extension_of(&apps.node.realm, &context.caller)?.is_some() {
        return Err(Error::denied(
            "an extension cannot visit apps; send an event or a webhook instead",
        ));
    }
    Ok(())
}

async fn create_hook(
    apps: Arc<Apps>,
    context: Context,
    input: HookCreateInput,
) -> Result<HookCreated> {
    let name = &input.app;
    let found = current(&apps, name).await;
    if found.as_ref().is_err_and(|error| error.kind == Kind::NotFound)
        && awaits_approval(&apps, name).await
    {
        return Err(Error::conflict(format!(
            "the app {name} is waiting for its owner's approval; first run: althing extension grant {name}"
        )));
    }
    let app = found?;
    if app.http.hooks.is_empty() {
        return Err(Error::conflict(format!(
            "{name} takes no webhooks; list their paths in http.hooks of its manifest, or install it with --hook PATH"
        )));
    }
    let origin = hook_origin(&apps, input.plain_http).await?;
    let Created { id, secret } =
        apps.hooks.create(&context, installed(&app), input.label, input.plain_http).await?;
    let urls = app.http.hooks.iter().map(|path| format!("{origin}{HOOKS}{name}/{secret}{path}"));
    Ok(HookCreated { id, urls: urls.collect() })
}

async fn awaits_approval(apps: &Apps, name: &str) -> bool {
    let found = apps.extensions.list(Freshness::Local, Some(name.into())).await.unwrap_or_default();
    found.iter().filter_map(|it| it.staged.as_ref()).any(|staged| staged.http.is_some())
}

/// Prefers the realm's address, which outlives this machine.
async fn hook_origin(apps: &Apps, plain_http: bool) -> Result<String> {
    let directory = apps.address.settled().await?;
    let Some(url) = apps.address.url() else { return Ok(format!("http://{}", apps.site.local)) };
    if !plain_http {
        return Ok(url);
    }
    // Another port belongs to a proxy, which takes only TLS there.
    let port = directory.port().unwrap_or(apps.site.outer_port);
    let direct = match directory.members.first() {
        Some(member) if !url.ends_with(&format!(":{port}")) => member.url(),
        _ => url,
    };
    Ok(direct.replacen("https://", "http://", 1))
}

async fn list_hooks(apps: Arc<Apps>, context: Context, input: HookListInput) -> Result<HookList> {
    apps.node.realm.view(context.read).await?;
    let chosen = match &input.app {
        Some(name) => vec![apps.find(name).await?],
        None => apps.all(Freshness::Local).await?,
    };
    let mut hooks = Vec::new();
    for app in &chosen {
        let stored = apps.hooks.read(installed(app), Freshness::Local).await?;
        hooks.extend(stored.hooks.into_iter().map(|hook| HookListed {
            app: app.name.clone(),
            id: hook.id,
            label: hook.label,
            plain_http: hook.plain_http,
            created_us: hook.created_us,
        }));
    }
    Ok(HookList { hooks })
}

async fn revoke_hook(
    apps: Arc<Apps>,
    context: Context,
    input: HookRevokeInput,
) -> Result<HookRevoked> {
    let app = current(&apps, &input.app).await?;
    let hook = apps.hooks.revoke(&context, installed(&app), &input.id).await?;
    Ok(HookRevoked { id: hook.id, label: hook.label })
}

async fn current(apps: &Apps, name: &str) -> Result<App> {
    apps.node.realm.view(Freshness::Linearizable).await?;
    apps.find(name).await
}

fn installed(app: &App) -> Installed<'_> {
    Installed { name: &app.name, installation: app.installation }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Site;
    use althing_address::Address;
    use althing_extensions::Extensions;
    use althing_operations::presets::member;
    use althing_protocol::sys;
    use althing_test_host::{OWNER, TestHost, context};
    use std::{collections::BTreeSet, time::Duration};

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_people_list_apps() {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let capsules = node.capsules();
        let data = node.dir.path().to_owned();
        let cache = data.join("compiled");
        let extensions =
            node.add(|it| Extensions::new(it, &capsules, cache, Duration::from_secs(10)));
        let site = Site {
            local: ([127, 0, 0, 1], 0).into(),
            outer_port: 0,
            is_on_network: false,
            has_own_certificate: false,
            names: BTreeSet::new(),
            configured: Vec::new(),
        };
        let apps = node.add(|it| {
            let address = Address::new(it.clone(), &capsules.keyring, None, &data);
            Apps::new(it, &capsules.keyring, &address, &extensions, site)
        });
        assert!(list(Arc::clone(&apps), context(&node.realm, OWNER), Nothing {}).await.is_ok());

        let mut extension = context(&node.realm, 2);
        extension.caller.name = "extension-notes".into();
        node.submit(sys::role_add(&member(&extension.caller.name, &extension.caller.key))).await;
        let refusal = list(apps, extension, Nothing {}).await.err();
        assert_eq!(refusal.map(|error| error.kind), Some(Kind::Denied));
    }
}
