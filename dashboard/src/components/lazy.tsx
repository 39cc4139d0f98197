import type { ComponentType } from "preact";
import { useEffect, useState } from "preact/hooks";

type Later = typeof import("../later.ts");

/** One of the parts in `later.ts`. */
export function later<Name extends keyof Later>(name: Name): Later[Name] {
  return lazy(async () => (await import("../later.ts"))[name] as ComponentType) as Later[Name];
}

/** A component whose code the browser fetches when it is first shown. */
export function lazy<P extends object>(load: () => Promise<ComponentType<P>>): ComponentType<P> {
  let Loaded: ComponentType<P> | null = null;
  return function Lazy(props: P) {
    const [state, setState] = useState<"loading" | "loaded" | "failed">("loading");
    useEffect(() => {
      if (Loaded !== null) return;
      load().then(
        (component) => {
          Loaded = component;
          setState("loaded");
        },
        () => setState("failed"),
      );
    }, []);
    if (Loaded !== null) return <Loaded {...props} />;
    if (state !== "failed") return null;
    // A browser does not fetch a failed module twice, and an upgraded node has other files.
    return (
      <div class="empty">
        <p role="alert">This part did not load. The node is offline or has been upgraded.</p>
        <p>
          <button type="button" onClick={() => location.reload()}>
            Reload the page
          </button>
        </p>
      </div>
    );
  };
}
