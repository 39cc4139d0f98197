import { Fragment } from "preact";
import { useAccess } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { isDenied, isKind } from "../api.ts";
import { isMedia } from "../capsules/kinds.ts";
import { nameIn } from "../capsules/path.ts";
import { photoOf } from "../capsules/photo.ts";
import { UPLOAD } from "../capsules/transfer.ts";
import type { Capsule, Rule, Stat } from "../capsules/types.ts";
import { Attached } from "../components/capsules/attached.tsx";
import { Changes } from "../components/capsules/changes.tsx";
import { Frame, Paths } from "../components/capsules/frame.tsx";
import { PhotoFacts } from "../components/capsules/photo-facts.tsx";
import { Place } from "../components/capsules/place.tsx";
import { PolicyWords } from "../components/capsules/policy.tsx";
import { Side } from "../components/capsules/preview.tsx";
import { Versions } from "../components/capsules/versions.tsx";
import { Problem } from "../components/problem.tsx";
import { Time } from "../components/time.tsx";
import { write } from "../json.ts";
import { to } from "../route.ts";
import { count, number, plain } from "../words.ts";

export function CapsulePage({ path }: { path: string }) {
  const { value, error } = useAnswer("query:capsule.stat.v1", { path });
  const { value: rule, error: ruleError } = useAnswer("query:policy.get.v1", { path });
  const changes = useAccess().may("delete", path);
  const isMissing = isKind(error, "not-found");
  const stat = isMissing || isDenied(error) ? null : value;
  return (
    <Frame title={nameIn(path)} path={path}>
      {isMissing ? (
        <p class="lead">
          There is no file at this path. It may have been removed, or the path may be{" "}
          <a href={to.capsule(`${path}/`)}>a folder</a>.
        </p>
      ) : (
        <Problem error={error ?? ruleError} />
      )}
      {changes && <Changes path={path} isGone={stat === null} />}
      {stat && rule && (
        <>
          <Sides key={stat.capsule.revision} capsule={stat.capsule} rule={rule} />
          <h2>Details</h2>
          <Facts {...stat} />
          <details class="technical">
            <summary>Technical details</summary>
            <TechnicalFacts capsule={stat.capsule} />
            <Place path={path} />
            <Attached path={path} />
            <h2>{rule.prefix === "" ? "Default policy" : `Policy of ${plain(rule.prefix)}`}</h2>
            <PolicyWords policy={rule.policy} />
          </details>
        </>
      )}
      <Versions key={path} path={path} exact>
        <h2>Earlier versions</h2>
      </Versions>
    </Frame>
  );
}

function Sides({ capsule, rule }: { capsule: Capsule; rule: Rule }) {
  if (capsule.transforms.length === 0)
    return <Side title="Content" capsule={capsule} isRaw={false} />;
  const after = `After ${plain(capsule.transforms.join(", "))}`;
  return (
    <div class="sides">
      <Side title="Original" capsule={capsule} isRaw />
      <Side key={write(rule)} title={after} capsule={capsule} isRaw={false} />
    </div>
  );
}

function Facts({ capsule, paths }: Stat) {
  return (
    <dl class="facts">
      {isMedia(capsule) && <Taken path={capsule.path} />}
      <dt>Added</dt>
      <dd>
        <Time ms={capsule.modified_us / 1_000} />
      </dd>
      {paths.length > 1 && (
        <>
          <dt>Paths</dt>
          <dd>
            <Paths paths={paths} />
          </dd>
        </>
      )}
    </dl>
  );
}

function Taken({ path }: { path: string }) {
  const { value: item } = useAnswer("query:media.show.v1", { path });
  return item && <PhotoFacts photo={photoOf({ item, copies: 0 })} />;
}

function TechnicalFacts({ capsule }: { capsule: Capsule }) {
  const readsLog = useAccess().may("log_read");
  const metadata = Object.entries(capsule.metadata).filter(([name]) => name !== UPLOAD);
  return (
    <dl class="facts">
      <dt>Type</dt>
      <dd>{plain(capsule.content_type)}</dd>
      <dt>Size</dt>
      <dd>
        {count(capsule.size, "byte")}, {capsule.encrypted ? "encrypted" : "not encrypted"}
      </dd>
      {readsLog && (
        <>
          <dt>Log</dt>
          <dd>
            <a href={to.entry(capsule.revision)}>Entry {number(capsule.revision)}</a>
          </dd>
        </>
      )}
      {metadata.map(([name, text]) => (
        <Fragment key={name}>
          <dt>“{plain(name)}”</dt>
          <dd>{plain(text)}</dd>
        </Fragment>
      ))}
      <dt>UUID</dt>
      <dd>
        <code>{capsule.id}</code>
      </dd>
      <dt>BLAKE3</dt>
      <dd>{capsule.hash ? <code>{capsule.hash}</code> : "Only for readers of the original."}</dd>
    </dl>
  );
}
