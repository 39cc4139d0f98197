// The parts that the forms for accounts share.

/** A mailbox's server as the node wants it. */
export function imapAddress(typed: string): string {
  const server = typed.trim();
  return server.includes("://") ? server : `imaps://${server}`;
}

interface FieldProps {
  name: string;
  label: string;
  example?: string;
  /** What the field has at first. */
  stored?: string;
  isOptional?: boolean;
}

export function Field({ name, label, example, stored, isOptional = false }: FieldProps) {
  const kind =
    name === "secret"
      ? ({ type: "password", autocomplete: "new-password" } as const)
      : ({ type: "text", autocomplete: "off", autocapitalize: "off" } as const);
  return (
    <label class="field">
      <span>{label}</span>
      <input
        name={name}
        placeholder={example}
        defaultValue={stored}
        required={!isOptional}
        {...kind}
      />
    </label>
  );
}
