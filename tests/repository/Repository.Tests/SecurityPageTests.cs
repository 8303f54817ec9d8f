using System.Diagnostics;
using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Does what deploy/security.md tells its reader to do, in a folder of the test's own.</summary>
public sealed partial class SecurityPageTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-security-page-");
    private readonly int _port = FreePorts.One();

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableFact]
    public async Task The_commands_start_a_node_with_tls_and_let_its_user_log_in()
    {
        Clients.Need("openssl", "apt-get install openssl");
        Clients.Need("bash", "the page's lines are bash");
        var page = await File.ReadAllTextAsync(Checkout.PathOf("deploy", "security.md"));
        var blocks = BashBlock().Matches(page.ReplaceLineEndings("\n")).Select(block => block.Groups["text"].Value).ToList();
        Assert.Equal(2, blocks.Count);
        using var node = Run(blocks[0]);
        var log = node.StandardError.ReadToEndAsync();
        try
        {
            var timeout = Wait.Token();
            var greeting = await node.StandardOutput.ReadLineAsync(timeout);
            Assert.True(greeting?.StartsWith("Milena ", StringComparison.Ordinal), $"the node prints '{greeting}'");
            using var client = Run(blocks[1]);
            var errors = client.StandardError.ReadToEndAsync(timeout);
            var output = await client.StandardOutput.ReadToEndAsync(timeout);
            await client.WaitForExitAsync(timeout);
            Assert.True(client.ExitCode == 0, $"{output}{await errors}");
            Assert.Contains("orders", output, StringComparison.Ordinal);
        }
        finally
        {
            node.Kill(entireProcessTree: true);
            await node.WaitForExitAsync();
            await log;
        }
    }

    private Process Run(string commands)
    {
        var start = NodeProcess.WithoutHttp(new ProcessStartInfo("bash", ["-e", "-c", commands.Replace("9092", $"{_port}", StringComparison.Ordinal)])
        {
            WorkingDirectory = _folder.FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        });
        start.Environment["PATH"] = $"{Path.GetDirectoryName(NodeProcess.Program)}{Path.PathSeparator}{Environment.GetEnvironmentVariable("PATH")}";
        start.Environment["MILENA_CLUSTER_LISTEN"] = "127.0.0.1:0";
        return Process.Start(start)!;
    }

    [GeneratedRegex(@"^```bash\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex BashBlock();
}
