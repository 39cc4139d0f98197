import { useState } from "preact/hooks";
import { call } from "../../api.ts";
import { jpegAddress } from "../../bytes.ts";
import { isUndrawable } from "../../capsules/thumbnails.ts";
import { useLoaded } from "../../loaded.ts";
import { number } from "../../words.ts";
import { Unread } from "./unread.tsx";

/** The node draws the pages: the browsers of many phones show no PDF, and a picture runs no script. */
export function PdfPages({ path }: { path: string }) {
  const [page, setPage] = useState(1);
  const [pages, setPages] = useState(1);
  const { result, again } = useLoaded(async () => {
    const answer = await call("query:media.thumbnail.v1", { path, size: "screen", page });
    setPages(answer.page_count ?? 1);
    return jpegAddress(answer.data_base64);
  }, [page]);
  return (
    <>
      {pages > 1 && (
        <div class="buttons">
          <button
            type="button"
            aria-label="Previous page"
            disabled={page === 1}
            onClick={() => setPage(page - 1)}
          >
            ←
          </button>
          <button
            type="button"
            aria-label="Next page"
            disabled={page === pages}
            onClick={() => setPage(page + 1)}
          >
            →
          </button>
          <span role="status">
            Page {number(page)} of {number(pages)}
          </span>
        </div>
      )}
      {result === null && <p class="soft">Drawing the page…</p>}
      {typeof result === "string" && <img class="sheet" src={result} alt={`Page ${page}`} />}
      {result instanceof Error &&
        (isUndrawable(result) ? (
          <p class="soft">The node cannot draw this page. Open or download the file.</p>
        ) : (
          <Unread error={result} again={again} />
        ))}
    </>
  );
}
