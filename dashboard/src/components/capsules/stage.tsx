import { useRef, useState } from "preact/hooks";
import type { Photo } from "../../capsules/photo.ts";
import { keyOf } from "../../capsules/thumbnails.ts";
import { Large } from "./large.tsx";
import { Player } from "./player.tsx";

const SWIPE_PIXELS = 48;
/** The height of a player's own controls. */
const CONTROLS_PIXELS = 80;

/** The photo in the viewer. It follows a finger, and a swipe steps to its neighbour. */
export function Stage({ photo, step }: { photo: Photo; step: (by: number) => void }) {
  const down = useRef<PointerEvent | null>(null);
  const [shift, setShift] = useState(0);
  const release = () => {
    down.current = null;
    setShift(0);
  };
  const press = (event: PointerEvent) => {
    release();
    // A second finger zooms.
    if (event.isPrimary && event.button === 0 && !isOnControls(event)) down.current = event;
  };
  const drag = (event: PointerEvent) => {
    if (down.current?.pointerId === event.pointerId) setShift(event.clientX - down.current.clientX);
  };
  const lift = (up: PointerEvent) => {
    if (down.current?.pointerId !== up.pointerId) return;
    const right = up.clientX - down.current.clientX;
    const lower = up.clientY - down.current.clientY;
    release();
    if (Math.abs(right) > Math.max(SWIPE_PIXELS, Math.abs(lower))) step(right < 0 ? 1 : -1);
  };
  return (
    <div
      class="stage"
      style={{ "--shift": `${shift}px` }}
      onPointerDown={press}
      onPointerMove={drag}
      onPointerUp={lift}
      onPointerLeave={release}
    >
      <Shown key={keyOf(photo)} photo={photo} />
    </div>
  );
}

/** Dragging there seeks. */
function isOnControls({ target, offsetY }: PointerEvent): boolean {
  return target instanceof HTMLVideoElement && offsetY > target.clientHeight - CONTROLS_PIXELS;
}

function Shown({ photo }: { photo: Photo }) {
  const [isMoving, setMoving] = useState(false);
  if (photo.kind === "video") return <Player path={photo.path} autoplay />;
  return (
    <>
      <Large picture={photo} />
      {isMoving && photo.motion && (
        <Player path={photo.motion.path} autoplay onEnded={() => setMoving(false)} />
      )}
      {photo.motion && (
        <button type="button" onClick={() => setMoving(!isMoving)}>
          {isMoving ? "Show the picture" : "Play Live Photo"}
        </button>
      )}
    </>
  );
}
