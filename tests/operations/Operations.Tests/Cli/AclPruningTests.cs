using Milena.Client;
using Milena.Commands;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

public sealed class AclPruningTests(RuledCluster cluster) : IClassFixture<RuledCluster>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-pruning-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Pruning_spares_the_current_user_and_deletes_cluster_ACLs_last()
    {
        Write("password", "secret");
        await PruneAsync("admin", """
            users: {ci: {password: {file: password}}, zed: {password: {file: password}}}
            rules:
              - {user: '*', allow: all, cluster: true, topics: shared}
              - {user: ci, allow: read, topics: orders}
              - {user: zed, allow: read, topics: orders}
            """);
        var run = await PruneAsync("ci", "{users: {}, rules: []}", "plan");
        Assert.Equal(
            ["- user zed", "- rules of User:zed", "- rules of User:*"], run.Lines.Where(line => line[0] == '-'));
        Assert.EndsWith(
            "on the cluster",
            run.Lines.Last(line => line.Contains("allow", StringComparison.Ordinal)),
            StringComparison.Ordinal);
        Assert.Contains(
            "The ACLs of User:ci are not in the file, and not pruned", run.Errors, StringComparison.Ordinal);

        // A file without a section of ACLs prunes those of a deleted user, and denies it what everybody may do.
        await PruneAsync("admin", "users: {ci: {password: {file: password}}}");
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());
        var left = await cluster.Broker.Client.Admin.DescribeAclsAsync(new AclFilter(Principal: "User:zed"));
        Assert.Equal(
            [(AclPermission.Deny, "kafka-cluster"), (AclPermission.Deny, "shared")],
            left.Select(rule => (rule.Permission, rule.ResourceName)).Order());

        // If the file lists ACLs for the current user, that user's other ACLs are pruned after all.
        run = await PruneAsync("ci", "rules: [{user: ci, allow: all, cluster: true}]");
        Assert.Contains("- rules of User:ci", run.Lines);
    }

    private async Task<Run> PruneAsync(string user, string text, string command = "apply")
    {
        var login = Write(
            "login",
            $"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username={user}\nsasl.password=secret\n");
        string[] words =
        [
            command, Write("file.yaml", text), "--prune", "--server", cluster.Broker.BootstrapServers, "--config",
            login,
        ];
        var run = await Run.OfAsync(command == "apply" ? [.. words, "--yes"] : words);
        Assert.True(run.ExitCode == ExitCodes.Success, run.Errors);
        return run;
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        File.WriteAllText(path, text);
        return path;
    }
}
