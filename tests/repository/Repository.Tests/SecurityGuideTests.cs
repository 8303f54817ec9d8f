using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Sets up a secured cluster as the manual says, with a folder in place of each machine.</summary>
[Trait("Set", "Full")]
public sealed class SecurityGuideTests : IDisposable
{
    private const int NodeCount = 3;

    private const string LocalSsh = """
        ssh() { mkdir -p "$1"; (cd "$1"; "${@:2}"); }
        scp() { local target=${!#}; cp "${@:1:$#-1}" "${target/://}"; }
        """;

    private static readonly Page Security = Page.Guide("operate/security");

    private readonly List<NodeProcess> _nodes = [];
    private GuideShell? _shell;

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        _shell?.Dispose();
    }

    [SkippableFact]
    public async Task A_secured_cluster_starts_issues_a_token_and_gets_a_new_password_for_its_administrator()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes with TLS.");
        var shell = new GuideShell(LocalSsh);
        _shell = shell;
        // OperatorGuideTests compares the output for the page's hosts.
        var init = Security.GetSingleBlock("bash", "secure init") with { Output = null };
        shell.Run(
            init.With("broker1.example.com,broker2.example.com,broker3.example.com", "127.0.0.1,127.0.0.1,127.0.0.1"));
        UseFreePorts(Path.Combine(shell.Folder, "secured"));

        shell.Run(Security.GetSingleBlock("bash", "scp "));
        await Task.WhenAll(Enumerable.Range(1, NodeCount).Select(id => StartNodeAsync(shell.Folder, id)));

        var status = Security.GetSingleBlock("bash", "milena status");
        shell.RunUntil(status, @"(?s)healthy\s+yes.*brokers\s+3\s.*voters\s+1,2,3\s.*unsafe to restart\s+-");
        CreateDelegationToken(shell);
        ReplaceLostPassword(shell);
        shell.RunUntil(status, @"healthy\s+yes");
    }

    private static void CreateDelegationToken(GuideShell shell)
    {
        var create = Page.Guide("operate/authentication").GetSingleBlock("bash", "delegation-token create")
            .With("client.properties", "secured/client.properties");

        var printed = shell.Run(create with { Output = null });

        var withoutId = Regex.Replace(printed, @"(?m)(?<=^token +)\S+", "TOKENID");
        create.Output!.Verify(Regex.Replace(withoutId, @"(?m)(?<=^hmac +)\S+", "HMAC"));
    }

    private static void ReplaceLostPassword(GuideShell shell)
    {
        SetClientPassword("forgotten");
        shell.Run(Security.GetSingleBlock("bash", "sasl.mechanism=PLAIN"));
        File.WriteAllText(Path.Combine(shell.Folder, "admin.password"), "replaced\n");
        shell.Run(Security.GetSingleBlock("bash", "milena user set"));
        SetClientPassword("replaced");

        void SetClientPassword(string password)
        {
            var file = Path.Combine(shell.Folder, "secured", "client.properties");
            var settings = Regex.Replace(File.ReadAllText(file), "(?<=password=\")[^\"]+", password);
            File.WriteAllText(file, settings);
        }
    }

    /// <summary>Replaces the ports that <c>secure init</c> gives to the nodes of one host.</summary>
    private static void UseFreePorts(string folder)
    {
        Dictionary<string, string> ports = [];
        for (var index = 0; index < NodeCount; index++)
        {
            ports[$"{9092 + index}"] = $"{FreePorts.One()}";
            ports[$"{9404 + index}"] = $"{FreePorts.One()}";
            // The quorum takes the next port.
            ports[$"{4053 + (2 * index)}"] = $"{FreePorts.InARow(2)}";
        }

        foreach (var file in Directory.GetFiles(folder, "*.properties"))
        {
            var settings = Regex.Replace(
                File.ReadAllText(file),
                @"(?<=127\.0\.0\.1:)\d+",
                port => ports.GetValueOrDefault(port.Value, port.Value));
            File.WriteAllText(file, settings);
        }
    }

    private Task<NodeProcess> StartNodeAsync(string folder, int id)
    {
        var home = Path.Combine(folder, $"broker{id}.example.com");
        var node = new NodeProcess(home)
        {
            WorkingDirectory = home,
            Variables =
            {
                ["KAFKA_DELEGATION_TOKEN_SECRET_KEY"] = "the same on all nodes",
                // A long timeout keeps a stalled test machine from fencing a broker.
                ["KAFKA_BROKER_SESSION_TIMEOUT_MS"] = "120000",
            },
        };
        _nodes.Add(node);
        var start = Security.GetSingleBlock("bash", "cd milena")
            .With("node-1", $"node-{id}")
            .With("milena start", "exec milena start");
        return Task.Run(() => node.StartCommand("bash", "-e", "-c", start.Text));
    }
}
