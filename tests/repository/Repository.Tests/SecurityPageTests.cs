using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Does what the pages on security and certificates tell their reader to do.</summary>
public sealed class SecurityPageTests
{
    private static readonly Page Security = Page.Guide("operate/security");

    [SkippableFact]
    public void The_commands_start_a_node_with_tls_and_let_its_user_log_in()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "the page's lines are for the openssl and the shell tools of Linux");
        Clients.Require("openssl", "apt-get install openssl");
        Assert.Equal(8, Security.Blocks.Count(block => block.Language == "bash"));
        var port = $"{FreePorts.One()}";
        using var shell = new GuideShell();
        using var node = new NodeProcess(shell.Folder)
        {
            WorkingDirectory = shell.Folder,
            Variables = { ["MILENA_CLUSTER_LISTEN"] = "127.0.0.1:0" },
        };
        node.StartCommand("bash", "-e", "-c", Security.GetSingleBlock("bash", "openssl").With("9092", port).Text);
        Assert.StartsWith("Milena ", node.Greeting, StringComparison.Ordinal);

        var client = Security.GetSingleBlock("bash", "topic create").With("9092", port);
        Assert.Contains("orders", shell.Run(client), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void Each_procedure_for_certificates_prints_what_its_page_shows()
    {
        Skip.IfNot(TestProfile.IsNightly, "It runs the program seven times, to generate keys.");
        using var shell = new GuideShell();
        shell.Run(Security.GetSingleBlock("bash", "secure init"));

        var steps = Page.Guide("operate/certificates").Blocks;

        Assert.All(steps, step => Assert.Contains("Check:", shell.Run(step), StringComparison.Ordinal));
    }
}
