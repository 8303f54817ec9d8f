using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Does what docs/operate/security.md tells its reader to do, in a folder of the test's own.</summary>
public sealed partial class SecurityPageTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-security-page-");
    private readonly int _port = FreePorts.One();

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableFact]
    public async Task The_commands_start_a_node_with_tls_and_let_its_user_log_in()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "the page's lines are for the openssl and the shell tools of Linux");
        Clients.Require("openssl", "apt-get install openssl");
        Clients.Require("bash", "the page's lines are bash");
        var page = await File.ReadAllTextAsync(Checkout.PathOf("docs/operate/security.md"));
        var blocks = BashBlock()
            .Matches(page.ReplaceLineEndings("\n"))
            .Select(block => block.Groups["text"].Value)
            .ToList();
        Assert.Equal(2, blocks.Count);
        var port = $"{_port}";
        using var node = new NodeProcess(_folder.FullName)
        {
            WorkingDirectory = _folder.FullName,
            Variables = { ["MILENA_CLUSTER_LISTEN"] = "127.0.0.1:0" },
        };
        node.StartCommand("bash", "-e", "-c", blocks[0].Replace("9092", port, StringComparison.Ordinal));
        Assert.StartsWith("Milena ", node.Greeting, StringComparison.Ordinal);

        var client = $"milena() {{ '{NodeProcess.Program}' \"$@\"; }}\n{blocks[1].Replace("9092", port, StringComparison.Ordinal)}";
        Assert.Contains(
            "orders",
            Clients.Run("env", null, ["-C", _folder.FullName, "bash", "-e", "-c", client]),
            StringComparison.Ordinal);
    }

    [GeneratedRegex(@"^```bash\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex BashBlock();
}
