using System.Security.Cryptography.X509Certificates;
using Milena.Commands;
using Milena.Host;
using Milena.Host.Commands.Secure;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

/// <summary>Checks the files that <c>milena secure</c> writes, without starting nodes.</summary>
public sealed class SecureCommandTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-secure-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Init_accepts_IPv6_addresses_and_reserves_the_user_name_node()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System), "--nodes", "[::1]");
        Assert.Contains(
            "listeners=CLIENTS://[::1]:9092\n",
            (await ReadAsync("node-1.properties")).ReplaceLineEndings("\n"),
            StringComparison.Ordinal);
        Assert.Contains(
            "\nmilena.add-scram=SCRAM-SHA-512,SCRAM-SHA-256=[name=admin,",
            await ReadAsync("node-1.properties"),
            StringComparison.Ordinal);
        Assert.Contains(
            "'node'",
            (await Assert.ThrowsAsync<StartupException>(
                () => RunAsync(
                    new SecureInitCommand(NodeModules.All, TimeProvider.System), "--admin", "node"))).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ca.pem", "certificate of CN=Milena cluster CA, and none that this authority has issued for a node")]
    [InlineData("client.properties", "PEM")]
    public async Task Renew_changes_nothing_if_any_node_certificate_is_invalid(
        string other, string reason)
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System));
        var first = await ReadAsync("node-1.pem");
        var second = await ReadAsync("node-2.pem");
        File.Copy(Path.Combine(_folder, other), Path.Combine(_folder, "node-2.pem"), overwrite: true);
        var error =
            await Assert.ThrowsAsync<StartupException>(() => RunAsync(new SecureRenewCommand(TimeProvider.System)));
        Assert.Contains("node-2.pem", error.Message, StringComparison.Ordinal);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Equal(first, await ReadAsync("node-1.pem"));
        await File.WriteAllTextAsync(Path.Combine(_folder, "node-2.pem"), second);
        await RunAsync(new SecureRenewCommand(TimeProvider.System));
        Assert.NotEqual(first, await ReadAsync("node-1.pem"));
    }

    [Fact]
    public async Task Renew_rejects_the_certificate_authority_of_another_cluster()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System));
        var before = await ReadAsync("node-1.pem");
        var other = Path.Combine(_folder, "other");
        using var output = new StringWriter();
        await new SecureInitCommand(NodeModules.All, TimeProvider.System)
            .RunAsync([other], new Terminal(output, output));
        foreach (var file in new[] { "ca.pem", "ca.key" })
        {
            File.Copy(Path.Combine(other, file), Path.Combine(_folder, file), overwrite: true);
        }

        await Assert.ThrowsAsync<StartupException>(() => RunAsync(new SecureRenewCommand(TimeProvider.System)));
        Assert.Equal(before, await ReadAsync("node-1.pem"));
    }

    [Fact]
    public async Task A_key_is_not_written_into_a_temporary_file_that_exists_already()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System), "--nodes", "a.test");
        var leftover = Path.Combine(_folder, "node-1.pem.new");
        await File.WriteAllTextAsync(leftover, "left over");
        using var earlierReader = new StreamReader(
            File.Open(leftover, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));

        await RunAsync(new SecureRenewCommand(TimeProvider.System));

        Assert.Equal("left over", await earlierReader.ReadToEndAsync());
    }

    [Fact]
    public async Task A_new_node_gets_the_settings_of_the_first_with_its_own_addresses_and_files()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System), "--nodes", "a.test,b.test");
        await File.AppendAllTextAsync(Path.Combine(_folder, "node-1.properties"), "num.partitions=7\n");

        await AddNodeAsync(3, "c.test,10.0.0.3");
        await AddNodeAsync(4, "b.test");

        var third = await ReadSettingsAsync(3);
        Assert.Equal("3", third["node.id"]);
        Assert.Equal("data-3", third["log.dirs"]);
        Assert.Equal("node-3.pem", third["ssl.keystore.location"]);
        Assert.Equal("CLIENTS://c.test:9092", third["listeners"]);
        Assert.Equal("a.test:4053,b.test:4053", third[NodeKeys.Join]);
        Assert.Equal("7", third["num.partitions"]);
        Assert.Equal(await ReadLoginAsync(1), await ReadLoginAsync(3));
        Assert.DoesNotContain(third, setting => setting.Key != NodeKeys.Join && setting.Value.Contains("a.test:"));
        var fourth = await ReadSettingsAsync(4);
        Assert.Equal("CLIENTS://b.test:9093", fourth["listeners"]);
        Assert.Equal("b.test:4055", fourth[NodeKeys.ClusterListen]);
        Assert.Equal("b.test:8091", fourth["milena.registry.listen"]);
        Assert.Equal("127.0.0.1:9405", fourth[NodeKeys.MetricsListen]);
    }

    [Fact]
    public async Task An_existing_node_keeps_its_settings_subject_and_names_also_through_a_renewal()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System), "--nodes", "a.test");
        var settings = await ReadAsync("node-1.properties");

        await AddNodeAsync(1, "moved.test,10.0.0.1");
        await RunAsync(new SecureRenewCommand(TimeProvider.System));

        using var certificate = X509Certificate2.CreateFromPem(await ReadAsync("node-1.pem"));
        Assert.Equal("CN=a.test", certificate.Subject);
        Assert.All(
            ["a.test", "moved.test", "10.0.0.1", "localhost", "node.milena.internal"],
            host => Assert.True(certificate.MatchesHostname(host), host));
        Assert.Equal(settings, await ReadAsync("node-1.properties"));
    }

    [Fact]
    public async Task The_steps_of_a_CA_change_keep_their_order_and_other_CAs_and_can_be_repeated()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System));
        using var ofClients = new TestCertificates("CA of the clients");
        await File.AppendAllTextAsync(
            Path.Combine(_folder, "ca.pem"), await File.ReadAllTextAsync(ofClients.Authority));
        var revocationList = ofClients.Revoke();
        await File.AppendAllTextAsync(Path.Combine(_folder, "ca.pem"), $"\n{revocationList}");
        File.Delete(Path.Combine(_folder, "ca.key"));
        var command = new SecureChangeAuthorityCommand(TimeProvider.System);
        var folder = new SecuredFolder(_folder);

        await RepeatStepAsync(command, "trust", tooEarly: "issue");
        var authorities = folder.ReadCertificates("ca.pem");
        Assert.Equal(3, authorities.Count);
        Assert.Contains(revocationList, await ReadAsync("ca.pem"), StringComparison.Ordinal);
        Assert.Equal(authorities[0].Subject, folder.ReadCertificates("node-1.pem")[0].Issuer);

        await RepeatStepAsync(command, "issue", tooEarly: "drop");
        Assert.Equal(authorities[2].Subject, folder.ReadCertificates("node-3.pem")[0].Issuer);

        await RepeatStepAsync(command, "drop", tooEarly: "trust");
        Assert.Equal(authorities.Skip(1), folder.ReadCertificates("ca.pem"));
        await RunAsync(new SecureRenewCommand(TimeProvider.System));
    }

    [Fact]
    public async Task Nodes_that_are_one_step_apart_in_a_password_change_accept_each_other()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System));
        var original = await ReadLoginAsync(1);
        var before = original;

        foreach (var (step, tooEarly) in new[] { ("accept", "use"), ("use", "drop"), ("drop", "accept") })
        {
            await RepeatStepAsync(new SecureChangePasswordCommand(), step, tooEarly);
            var after = await ReadLoginAsync(3);
            Assert.Contains(after.Password, before.Accepted);
            Assert.Contains(before.Password, after.Accepted);
            before = after;
        }

        Assert.NotEqual(original.Password, Assert.Single(before.Accepted));
    }

    /// <summary>Checks that another step is refused now, and that a second run of this one changes nothing.</summary>
    private async Task RepeatStepAsync(ICommand command, string step, string tooEarly)
    {
        await Assert.ThrowsAsync<StartupException>(() => RunAsync(command, "--step", tooEarly));
        await RunAsync(command, "--step", step);
        var files = Directory.GetFiles(_folder).ToDictionary(file => file, File.ReadAllText);
        await RunAsync(command, "--step", step);
        Assert.Equal(files, Directory.GetFiles(_folder).ToDictionary(file => file, File.ReadAllText));
    }

    private Task AddNodeAsync(int id, string hosts) =>
        RunAsync(new SecureAddNodeCommand(TimeProvider.System), "--node-id", $"{id}", "--hosts", hosts);

    private async Task<IReadOnlyDictionary<string, string>> ReadSettingsAsync(int id) =>
        new PropertiesText(await ReadAsync($"node-{id}.properties")).Values;

    private async Task<NodePassword> ReadLoginAsync(int id) =>
        NodePassword.Parse((await ReadSettingsAsync(id))["listener.name.clients.plain.sasl.jaas.config"])!;

    private Task<string> ReadAsync(string file) => File.ReadAllTextAsync(Path.Combine(_folder, file));

    private async Task RunAsync(ICommand command, params string[] options)
    {
        using var output = new StringWriter();
        Assert.Equal(ExitCodes.Success, await command.RunAsync([_folder, .. options], new Terminal(output, output)));
    }
}
