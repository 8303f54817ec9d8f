using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

[Trait("Set", "Full")]
public sealed class DirectoryTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-directories-");

    [Fact]
    public void The_metadata_log_is_stored_in_metadata_log_dir_and_a_restart_without_that_setting_fails()
    {
        var metadata = PathOf("metadata");
        using (var node = new NodeProcess(PathOf("data")).Start("--set", $"metadata.log.dir={metadata}"))
        {
            CreateTopic(node, "kept");
            node.Stop();
        }

        Assert.True(Directory.Exists(Path.Combine(metadata, "__cluster_metadata-0")));
        Assert.True(File.Exists(Path.Combine(metadata, ".kafka_cleanshutdown")));
        Assert.False(Directory.Exists(Path.Combine(PathOf("data"), "__cluster_metadata-0")));
        AssertRejected("set metadata.log.dir to where its folder __cluster_metadata-0 lies", PathOf("data"));
        using var restarted = new NodeProcess(PathOf("data")).Start("--set", $"metadata.log.dir={metadata}");
        Assert.Equal(["kept"], ListTopics(restarted));
    }

    [Fact]
    public void Reordering_the_log_directories_does_not_create_a_second_metadata_log()
    {
        string first = PathOf("first"), second = PathOf("second");
        using (var node = new NodeProcess($"{first},{second}").Start())
        {
            CreateTopic(node, "kept");
            node.Stop();
        }

        AssertRejected($"The metadata log lies in '{first}'", $"{second},{first}");
        using var restarted = new NodeProcess($"{second},{first}").Start("--set", $"metadata.log.dir={first}");
        Assert.Equal(["kept"], ListTopics(restarted));
    }

    [Fact]
    public void A_slash_at_the_end_of_a_log_directory_makes_no_difference()
    {
        var first = PathOf("first");
        using var node = new NodeProcess($"{first}/,{PathOf("second")}/").Start();
        CreateTopic(node, "kept");
        using var client = new WireClient("127.0.0.1", node.Port);
        var described = (DescribeLogDirsResponse)client.Ask(
            ApiKey.DescribeLogDirs, 5, new DescribeLogDirsRequest { Topics = null })!;
        Assert.Equal([first, PathOf("second")], described.Results.Select(result => result.LogDir).Order());
        Assert.Equal(3, described.Results.Sum(result => result.Topics.Sum(topic => topic.Partitions.Count)));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static void AssertRejected(string expected, string data)
    {
        var (exitCode, error) = NodeProcess.RunToFailure(
            "start", "--data", data, "--listen", "127.0.0.1:0", "--cluster-listen", "127.0.0.1:0");
        Assert.Equal(2, exitCode);
        Assert.Contains(expected, error);
    }

    private static void CreateTopic(NodeProcess node, string topic)
    {
        using var client = new WireClient("127.0.0.1", node.Port);
        client.CreateTopic(topic, partitions: 3);
    }

    private static IEnumerable<string?> ListTopics(NodeProcess node)
    {
        using var client = new WireClient("127.0.0.1", node.Port);
        var response = client.Ask(ApiKey.Metadata, 12, new MetadataRequest { Topics = null });
        return Assert.IsType<MetadataResponse>(response).Topics.Select(topic => topic.Name);
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);
}
