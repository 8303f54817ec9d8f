using System.Text.Json.Nodes;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// The chart, rendered by Helm and installed into Kubernetes' own API server. The tests run its pods, since there is no
/// kubelet.
/// </summary>
[Trait("Set", "Full")]
public sealed class HelmTests
{
    private const string Server = $"https://{ContainerHost.Address}:6443";
    private const string Api =
        $"curl -fsS --cacert certificates/apiserver.crt -H 'Authorization: Bearer test' {Server}";

    private static readonly string Chart = Checkout.PathOf("deploy", "helm");
    private static readonly string[] Template = ["template", "streams", Chart, "-f", $"{Chart}/values-logins.yaml"];

    [SkippableTheory]
    [InlineData("it may be NodePort, LoadBalancer", "external.type=Ingress,external.host=k{n}")]
    [InlineData("a name of its own", "external.type=LoadBalancer,external.host=same.example.com")]
    [InlineData("an entry for each node", "external.type=NodePort,external.hosts[0]=a")]
    [InlineData("no host name", "external.type=NodePort,external.host=a b")]
    [InlineData("would let everybody in", "http.enabled=true,ingress.hosts.console=console.example.com")]
    [InlineData("lets every client in", "listener.protocol=PLAINTEXT")]
    [InlineData("lets every client in", "external.type=NodePort,external.protocol=PLAINTEXT")]
    public void Values_that_cannot_work_are_refused(string reason, string values)
    {
        DeploymentTools.SkipIfMissing("helm");
        using var helm = new RunningProgram(["helm", .. Template, "--set", values]);
        Assert.Equal(1, helm.WaitForExit());
        Assert.Contains(reason, helm.Text, StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData("nodes=3", "requiredDuringScheduling", "preferredDuringScheduling")]
    [InlineData("sharedMachines=true", "preferredDuringScheduling", "requiredDuringScheduling")]
    [InlineData("settings.broker\\.rack=a", "--set=broker.rack=a", "broker.rack=$ZONE")]
    public void Nodes_get_machines_and_racks_of_their_own_unless_the_values_say_otherwise(
        string values, string present, string absent)
    {
        DeploymentTools.SkipIfMissing("helm");
        var rendered = Clients.Run("helm", [], [.. Template, "--set", values]);
        Assert.Contains(present, rendered, StringComparison.Ordinal);
        Assert.DoesNotContain(absent, rendered, StringComparison.Ordinal);
    }

    [SkippableFact]
    public void Settings_reach_the_node_as_they_were_written_and_each_node_advertises_its_load_balancer()
    {
        DeploymentTools.SkipIfMissing("helm");
        var values = """
            settings: { log.segment.bytes: 1073741824, log.cleaner.min.cleanable.ratio: 0.25, ssl.key.password: "a$$b" }
            external: { type: LoadBalancer, host: "kafka-{n}.example.com", annotations: { name: "kafka-{n}" } }
            """u8;
        var rendered = Clients.Run("helm", values.ToArray(), [.. Template, "-f", "-"]);
        string[] expected =
        [
            "bytes=1073741824\"",
            "ratio=0.25\"",
            "password=a$$$$b\"",
            "\"kafka-2.example.com:9094\"",
            "\"kafka-bootstrap\"",
        ];
        Assert.All(expected, text => Assert.Contains(text, rendered, StringComparison.Ordinal));
    }

    [SkippableFact]
    public void Pods_have_what_the_restricted_policy_demands_and_keep_the_owner_of_existing_volumes()
    {
        DeploymentTools.SkipIfMissing("helm");
        var rendered = Clients.Run("helm", "{}"u8.ToArray(), [.. Template, "-f", "-"]);
        string[] expected =
        [
            "runAsNonRoot: true",
            "seccompProfile: { type: RuntimeDefault }",
            "allowPrivilegeEscalation: false",
            "drop: [ALL]",
            "runAsUser: 1654, runAsGroup: 1654, fsGroup: 1654",
        ];
        Assert.All(expected, text => Assert.Contains(text, rendered, StringComparison.Ordinal));
    }

    [SkippableFact]
    public void The_network_policy_opens_the_metrics_port_only_to_the_named_peers()
    {
        DeploymentTools.SkipIfMissing("helm");
        string[] arguments = [.. Template, "-f", "-", "-s", "templates/network-policy.yaml"];

        var closed = Clients.Run("helm", "networkPolicy: { enabled: true }"u8.ToArray(), arguments);
        var opened = Clients.Run(
            "helm", "networkPolicy: { enabled: true, metricsFrom: [{ podSelector: {} }] }"u8.ToArray(), arguments);

        Assert.Contains("{ port: 9092 }", closed, StringComparison.Ordinal);
        Assert.DoesNotMatch("9404|4053|4054", closed);
        Assert.Contains("""from: [{"podSelector":{}}], ports: [{ port: 9404 }]""", opened, StringComparison.Ordinal);
    }

    [SkippableFact]
    public void Kubernetes_accepts_every_kind_of_access_and_the_pods_serve_clients_at_their_node_ports()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Kubernetes' API server and three nodes; PROFILE=nightly has it");
        DeploymentTools.SkipIfMissing("helm", "kube-apiserver", "etcd");
        Clients.Require("kcat", "apt-get install kcat");
        using var host = new ContainerHost();
        StartApiServer(host);
        Install(host, "streams", "{ allowOpenListeners: true, external: { type: NodePort } }");
        Install(host, "logins", File.ReadAllText($"{Chart}/values-logins.yaml"));
        Install(host, "balanced", """
            listener: { protocol: SASL_SSL }
            tls: { secret: certificates }
            variablesSecret: passwords
            storage: { className: fast }
            networkPolicy: { enabled: true, metricsFrom: [{ podSelector: { matchLabels: { app: prometheus } } }] }
            settings: { milena.http.authentication: basic }
            http: { enabled: true }
            external: { type: LoadBalancer, hosts: [a.example.com, 192.0.2.1, "[2001:db8::1]"], sourceRanges: [10.0.0.0/8], annotations: { a: 1 } }
            ingress: { className: nginx, tlsSecret: web, annotations: { a: true }, hosts: { console: c.example.com, registry: r.example.com } }
            """);

        // Act as the kubelet: give each pod its DNS names, publish the node ports, and start the pods.
        var statefulSet =
            JsonNode.Parse(host.Run($"{Api}/apis/apps/v1/namespaces/default/statefulsets/streams-nodes"))!["spec"]!;
        var pod = statefulSet["template"]!["spec"]!;
        var names = Enumerable.Range(0, (int)statefulSet["replicas"]!)
            .Select(number => $"streams-nodes-{number}")
            .ToList();
        names.ForEach(
            name => host.Connect(
                name, $"{name}.{statefulSet["serviceName"]}", $"{name}.{statefulSet["serviceName"]}.default.svc"));
        foreach (var service in JsonNode.Parse(
            host.Run($"{Api}/api/v1/namespaces/default/services"))!["items"]!.AsArray()
            .Select(node => node!["spec"]!).Where(spec => (string?)spec["type"] == "NodePort"))
        {
            var port = service["ports"]![0]!;
            var target = (string?)service["selector"]!["statefulset.kubernetes.io/pod-name"];
            host.Publish((int)port["nodePort"]!, target ?? names[0], (int)port["targetPort"]!);
        }

        names.ForEach(name => host.Start(CreatePodSpec(host, name, pod)));
        var kcat = $"kcat -b {ContainerHost.Address}:30090";
        host.RunUntilSuccess($"{kcat} -L | grep ' 3 brokers'");
        var brokers = host.Run($"{kcat} -L");
        Assert.All(
            [1, 2, 3],
            id => Assert.Contains(
                $"broker {id} at {ContainerHost.Address}:3009{id}", brokers, StringComparison.Ordinal));
        host.RunUntilSuccess($"echo hello | {kcat} -t probe -P");
        Assert.Equal("hello\n", host.Run($"{kcat} -t probe -C -c 1 -q"));

        // The preStop hook runs in the pod's network. It returns as soon as the cluster can tolerate losing the node.
        var hook = pod["containers"]![0]!["lifecycle"]!["preStop"]!["exec"]!["command"]!;
        Assert.Equal(
            0,
            host.Start(new ContainerSpec(names[0]) { Command = [.. hook.AsArray().GetValues<string>()] })
                .WaitForExit());
    }

    private static void StartApiServer(ContainerHost host)
    {
        host.Run("echo test,admin,1,system:masters >tokens.csv; openssl genrsa -out accounts.key 2048");
        host.Start("etcd", "--data-dir=etcd");
        host.Start(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=certificates",
            "--token-auth-file=tokens.csv",
            $"--advertise-address={ContainerHost.Address}", "--service-cluster-ip-range=10.98.0.0/24",
            "--service-account-issuer=test",
            "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key");
        host.RunUntilSuccess($"{Api}/readyz; {Api}/api/v1/namespaces/default");
    }

    /// <remarks>The server applies the objects itself, and refuses unknown fields and wrong values.</remarks>
    private static void Install(ContainerHost host, string release, string values)
    {
        File.WriteAllText(Path.Combine(host.Folder, "values.yaml"), values);
        host.Run($"""
            KUBECONFIG=/dev/null helm install {release} '{Chart}' -f values.yaml \
              --kube-apiserver {Server} --kube-token test --kube-ca-file certificates/apiserver.crt
            """);
    }

    private static ContainerSpec CreatePodSpec(ContainerHost host, string name, JsonNode pod)
    {
        var container = pod["containers"]![0]!;
        return new ContainerSpec(name)
        {
            User = $"{pod["securityContext"]!["runAsUser"]}",
            Command =
            [
                .. container["command"]!.AsArray().Concat(container["args"]!.AsArray()).Select(word => (string)word!),
            ],
            Variables = container["env"]!.AsArray().ToDictionary(
                variable => (string)variable!["name"]!,
                variable => (string?)variable!["valueFrom"]?["fieldRef"]?["fieldPath"] switch
                {
                    "status.hostIP" => ContainerHost.Address,
                    "metadata.labels['topology.kubernetes.io/zone']" => $"zone-of-{name}",
                    _ => (string)variable["value"]!,
                }),
            Mounts = [host.Volume(name, (string)container["volumeMounts"]![0]!["mountPath"]!)],
        };
    }
}
