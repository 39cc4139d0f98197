// A switch with cables to hosts. No packet of it reaches the real network of this machine.

import { Host } from "./host.ts";

const MDNS_GROUP = "224.0.0.251";
/** A hardware address that no host has. */
const NOBODY = "02:00:00:00:00:ff";

export interface Plugged {
  host: Host;
  address: string;
}

export class Network {
  private readonly hosts: Host[] = [];

  private constructor(private readonly hub: Host) {}

  static async begin(): Promise<Network> {
    const hub = await Host.boot("switch");
    await hub.script("ip link add name lan up type bridge mcast_snooping 0");
    return new Network(hub);
  }

  async add(name: string, number: number): Promise<Plugged> {
    const host = await Host.boot(name);
    this.hosts.push(host);
    const address = `192.168.77.${number}`;
    await this.hub.script(
      `ip link add name ${name} type veth peer name eth0 netns ${host.pid}`,
      `ip link set dev ${name} master lan up`,
    );
    await host.script(
      // An IPv6 address comes seconds later, and a browser drops all connections when its addresses change.
      "ip link set dev eth0 addrgenmode none || true",
      `ip address add ${address}/24 dev eth0`,
      "ip link set dev eth0 up",
      "ip route add default via 192.168.77.254",
    );
    return { host, address };
  }

  async pullCable({ host }: Plugged): Promise<void> {
    await this.hub.script(`ip link set dev ${host.name} down`);
  }

  async plugIn({ host }: Plugged): Promise<void> {
    await this.hub.script(`ip link set dev ${host.name} up`);
  }

  /** Without multicast, a host hears no question for a name, and nobody hears its answers. All else works. */
  async setMulticast({ host }: Plugged, state: "on" | "off"): Promise<void> {
    await this.hub.script(`bridge link set dev ${host.name} mcast_flood ${state}`);
    // A node still hears its own questions, and would answer them for all.
    await host.script(
      state === "off"
        ? `ip neigh replace ${MDNS_GROUP} lladdr ${NOBODY} dev eth0 nud permanent`
        : "ip neigh flush dev eth0 nud permanent",
    );
  }

  async end(): Promise<void> {
    await Promise.all([...this.hosts, this.hub].map((host) => host.end()));
  }
}
