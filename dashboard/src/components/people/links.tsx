import { contentsOf, type SharedLink } from "../../links.ts";
import { useTitles } from "../../titles/store.ts";
import { plain } from "../../words.ts";
import { End } from "./holders.tsx";
import { Revocable } from "./revocable.tsx";

export function Links({ links }: { links: SharedLink[] }) {
  const titles = useTitles();
  const makerOf = ({ creator, creator_key }: SharedLink) =>
    creator ? `Link by ${titles.person(creator_key ?? "", creator)}` : "Link";
  return (
    <ul class="list padded">
      {links.map((link) => (
        <Revocable
          key={link.id}
          isAllowed={link.may_revoke}
          revoke={(send) =>
            link.token
              ? send("action:token.revoke.v1", { name: link.token })
              : send("action:share.revoke.v1", { id: link.id })
          }
        >
          <b>{link.token ?? makerOf(link)}</b>
          <small>
            {plain(contentsOf(link))}
            {!link.has_ended && (
              <>
                {" · "}
                <End us={link.ends_us ?? null} isOver={false} />
              </>
            )}
          </small>
        </Revocable>
      ))}
    </ul>
  );
}
