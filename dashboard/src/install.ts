// Things that the node's binary ships, and their installations. The node does the work, so it outlasts the tab.

import { useEffect } from "preact/hooks";
import { useAccess } from "./access.ts";
import { askAgain, useAsked } from "./answer.ts";
import { call, isDenied } from "./api.ts";
import { type Sending, useSender } from "./send.ts";

const STATUS = "query:package.status.v1";
/** A build writes nothing into the log, so no news tells of its end. */
const ASK_EVERY_MS = 2_000;

interface Status {
  bundled: boolean;
  open: string[];
  failures: Record<string, string>;
}

export interface Installation {
  /** False if the token is no owner's. */
  isAllowed: boolean;
  /** Whether the node has only the sources. */
  builds: boolean;
  isBusy: boolean;
  /** The installation of another thing that comes first. */
  after: string | null;
  failure: string | null;
  sending: Sending<unknown>;
  /** Gives whether the node has taken all names. */
  begin: () => Promise<boolean>;
}

export function useInstallation(names: string[]): Installation {
  const access = useAccess();
  const mayAsk = access.may("put", "/.althing") && access.may("grant");
  const ask = async () => (mayAsk ? call<Status>(STATUS) : null);
  const { value, error } = useAsked(`${STATUS} ${mayAsk}`, ask);
  const { sending, send } = useSender();
  const [first = null] = value?.open ?? [];
  const isOpen = names.some((name) => value?.open.includes(name));
  useEffect(() => {
    if (!isOpen) return;
    const timer = setInterval(askAgain, ASK_EVERY_MS);
    return () => clearInterval(timer);
  }, [isOpen]);
  const begin = async () => {
    const answers = names.map((name) => send("action:package.install.v1", { name }));
    return !(await Promise.all(answers)).includes(null);
  };
  return {
    isAllowed: mayAsk && !isDenied(error),
    builds: value?.bundled === false,
    isBusy: isOpen || sending.state === "waiting",
    after: isOpen && first !== null && !names.includes(first) ? first : null,
    failure: names.map((name) => value?.failures[name]).find((it) => it !== undefined) ?? null,
    sending,
    begin,
  };
}
