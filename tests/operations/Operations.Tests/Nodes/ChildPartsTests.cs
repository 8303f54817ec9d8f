using Microsoft.Extensions.Time.Testing;
using Milena.Host.Child;
using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Node;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Operations.Tests.Nodes;

/// <summary>Tests the classes behind the services' child process, without starting one.</summary>
public sealed class ChildPartsTests
{
    [Theory]
    [InlineData(null, 600)]
    [InlineData(10L, 300)]
    [InlineData(150L, 450)]
    [InlineData(1000L, 900)]
    [InlineData(long.MaxValue, 900)]
    public void The_two_heaps_add_up_to_the_limit(long? budget, long childBytes) =>
        Assert.Equal(new HeapShares(1200 - childBytes, childBytes), HeapShares.Divide(1200, budget));

    [Fact]
    public void A_node_without_a_heap_limit_keeps_its_whole_budget() =>
        Assert.Null(HeapShares.Divide(heapBytes: 0, budgetBytes: null));

    [Fact]
    public async Task A_password_and_its_tokens_end_with_their_child()
    {
        var parent = new ChildSecret();
        var child = new ChildSecret(parent.Value);
        var requester = new Requester(Principal.User("CN=a b:c/d"), "::1");
        var token = parent.IssueToken(requester).Split(' ')[1];
        var login = child.CreateClientLogin(requester).Sasl!;
        Assert.Equal(requester, child.FindRequester(token));
        Assert.Null(child.FindRequester($"x{token}"));
        Assert.NotNull(await parent.VerifyAsync(login.User, login.Password));

        parent.Renew();

        Assert.Null(new ChildSecret(parent.Value).FindRequester(token));
        Assert.Null(await parent.VerifyAsync(login.User, login.Password));
    }

    [Fact]
    public void A_child_that_starts_late_follows_changes_and_snapshots_of_the_metadata()
    {
        var broker = new MetadataStore();
        var feed = new MetadataFeed(broker);
        var copy = new MetadataStore();
        broker.Apply([CreateTopic("before")], lastOffset: 1, epoch: 1, isSnapshot: false);

        feed.Attach(createMessage => MetadataMessages.Apply(createMessage(), copy));
        broker.Apply([CreateTopic("after")], lastOffset: 2, epoch: 1, isSnapshot: false);
        Assert.Equal(["after", "before"], copy.Current.TopicsByName.Keys.Order());

        broker.Apply([CreateTopic("only")], lastOffset: 9, epoch: 2, isSnapshot: true);
        Assert.Equal(9, copy.Current.Offset);
        Assert.Equal(
            ImageRecords.Of(broker.Current).Select(MetadataRecords.Encode),
            ImageRecords.Of(copy.Current).Select(MetadataRecords.Encode));

        static TopicRecord CreateTopic(string name) => new() { Name = name, TopicId = Guid.NewGuid() };
    }

    [Fact]
    public void A_message_that_is_cut_off_ends_the_pipe_and_one_that_is_too_long_fails_it()
    {
        using var pipe = new MemoryStream();
        new ProcessMessage(MessageKind.Metrics, new byte[10]).WriteTo(pipe);
        var bytes = pipe.ToArray();

        Assert.Equal(10, ProcessMessage.Read(new MemoryStream(bytes), maxBytes: 10)?.Payload.Length);
        Assert.Null(ProcessMessage.Read(new MemoryStream(bytes[..^1]), maxBytes: 10));
        Assert.Throws<InvalidDataException>(() => ProcessMessage.Read(new MemoryStream(bytes), maxBytes: 9));
    }

    [Fact]
    public void Failures_are_recent_for_a_quarter_of_an_hour()
    {
        var time = new FakeTimeProvider();
        var failures = new ChildFailures(time);
        Assert.Null(failures.Summarize());

        failures.RecordFailure("first");
        time.Advance(TimeSpan.FromMinutes(10));
        failures.RecordFailure("second");
        Assert.Equal(new(IsDown: true, RecentCount: 2, TotalCount: 2, "second"), failures.Summarize());

        Assert.True(failures.RecordRunning());
        time.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(new(IsDown: false, RecentCount: 1, TotalCount: 2, "second"), failures.Summarize());
    }

    [Fact]
    public void Lost_log_entries_add_up_over_children()
    {
        var services = new ChildServices(TimeProvider.System);
        services.Update(CreateStatus(lost: 2));
        services.Update(CreateStatus(lost: 5));
        services.Clear();
        services.Update(CreateStatus(lost: 1));

        Assert.Equal(6, Assert.Single(services.ListLossyLogs()).CountLost());

        static ChildStatus CreateStatus(long lost) => new(
            Endpoints: [],
            Notes: new Dictionary<string, string?>(),
            new Dictionary<string, long> { ["processing log"] = lost },
            Warnings: [],
            Loggers: [],
            new ChildUsage(TimeSpan.Zero, 0, TimeSpan.Zero, 0, 0));
    }

    [Fact]
    public void A_node_within_another_program_keeps_one_process_and_says_so()
    {
        var commandLine = CommandLine.Parse(NodeModules.All, ["--set", $"{NodeKeys.ChildProcess}=true"]);

        var configuration = NodeConfiguration.Load(commandLine, environment: []);

        Assert.Equal(NodePart.Whole, configuration.Part);
        Assert.Contains(NodeKeys.ChildProcess, Assert.Single(configuration.Warnings), StringComparison.Ordinal);
    }
}
