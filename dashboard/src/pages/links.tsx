import { Link } from "lucide-preact";
import { Empty } from "../components/empty.tsx";
import { Links } from "../components/people/links.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { useAllLinks } from "../links.ts";
import "../style/people.css";

export function LinksPage() {
  const { value, error } = useAllLinks();
  return (
    <div class="people">
      <Title tab="Shared links">Shared links</Title>
      <p class="lead">Anyone who has one of these links can see its files.</p>
      <Problem error={error} />
      {value && <Links links={value.links} />}
      {value?.links.length === 0 && (
        <Empty icon={Link} title="No shared links">
          <p>A link appears here when somebody shares files that you can see.</p>
        </Empty>
      )}
    </div>
  );
}
