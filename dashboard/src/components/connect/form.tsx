import { useEffect, useRef, useState } from "preact/hooks";
import { freeId, idOf } from "../../ids.ts";
import { useSender } from "../../send.ts";
import { Form } from "../form.tsx";
import { Unreachable } from "../people/link.tsx";
import { NewPassword } from "./password.tsx";
import type { DeviceKind } from "./systems.ts";

const CREATE = "action:password.create.v1";

interface Props {
  kind: DeviceKind;
  /** The names of this person's devices. */
  taken: string[];
  /** The names that their phones have or had. */
  phones: string[];
  close: () => void;
}

export function ConnectForm({ kind, taken, phones, close }: Props) {
  const used = [...taken, ...phones];
  const [typed, setTyped] = useState(() => freeId(kind, used));
  const [folder, setFolder] = useState("");
  const [isPrivate, setPrivate] = useState(true);
  const sender = useSender<typeof CREATE>();
  const { sending, send } = sender;
  const name = useRef<HTMLInputElement>(null);
  // The button that had the focus is gone.
  useEffect(() => name.current?.focus(), []);
  if (sending.state === "done") return <NewPassword created={sending.answer} close={close} />;
  // A name from the command line may have characters that `idOf` would replace.
  const device = used.includes(typed) ? typed : idOf(typed) || freeId(kind, used);
  const isWaiting = sending.state === "waiting";
  const isTaken = !isWaiting && taken.includes(device);
  const isKnownPhone = phones.includes(device);
  const create = async () => {
    await send(CREATE, {
      device,
      camera: kind === "phone",
      // The form cannot be sent until its question is answered.
      ...(isKnownPhone
        ? { same_phone: true }
        : { shared: !isPrivate, folder: folder.trim() || null }),
    });
  };
  return (
    <Form
      label="New device"
      submits={isTaken ? "Replace the password" : "Create the password"}
      done={null}
      sender={sender}
      save={create}
      close={close}
    >
      <Unreachable secret="password" />
      <label class="field">
        <span>Name of the {kind}</span>
        <input
          ref={name}
          required
          dir="auto"
          value={typed}
          onFocus={(event) => event.currentTarget.select()}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        {device !== typed && <small>It will be listed as {device}.</small>}
      </label>
      {kind === "phone" && !isKnownPhone && (
        <>
          <label class="check">
            <input
              type="checkbox"
              checked={isPrivate}
              onChange={(event) => setPrivate(event.currentTarget.checked)}
            />
            Make its folder private
          </label>
          <label class="field">
            <span>Camera folder (optional)</span>
            <input
              autocapitalize="none"
              value={folder}
              onInput={(event) => setFolder(event.currentTarget.value)}
            />
            <small>
              If you leave this empty, it joins your earlier phone, or else gets a new folder.
            </small>
          </label>
        </>
      )}
      <div aria-live="polite">
        {isTaken && (
          <p class="problem">You have a device of this name. Its password will stop working.</p>
        )}
      </div>
      {isKnownPhone && (
        <>
          <p>
            Is this the phone that you set up as {device} before? It keeps its folder. Give a new or
            reset phone another name, or it will skip photos.
          </p>
          <label key={device} class="check">
            <input type="checkbox" required />
            Yes, it is the same phone
          </label>
        </>
      )}
      {isTaken && !isKnownPhone && (
        <label key={device} class="check">
          <input type="checkbox" required />
          Yes, disconnect the present {device}
        </label>
      )}
    </Form>
  );
}
