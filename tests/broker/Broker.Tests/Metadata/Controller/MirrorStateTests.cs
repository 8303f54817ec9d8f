using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class MirrorStateTests
{
    private readonly ControllerContext _context = Decisions.Context();
    private MetadataImage _image = Images.Of(Images.Broker(1), Images.Level(6));

    private MirroredTopic Orders => _image.Mirrors.Topics.Values.Single();

    [Theory]
    [InlineData("bootstrap.servers", "source:9092,other:9092")]
    [InlineData("security.protocol", "SASL_PLAINTEXT")]
    [InlineData("sasl.mechanism", "PLAIN")]
    [InlineData("ssl.endpoint.identification.algorithm", "")]
    [InlineData("ssl.truststore.location", "other.pem")]
    [InlineData("sasl.oauthbearer.token.endpoint.url", "https://other/token")]
    public void A_stored_password_goes_to_a_new_recipient_only_if_it_is_given_again(string name, string value)
    {
        var password = ("sasl.password", "secret");
        Start();
        Assert.Equal(
            ErrorCode.None,
            Change(
                ("security.protocol", "SASL_SSL"), ("sasl.mechanism", "SCRAM-SHA-512"), ("sasl.username", "ada"),
                password));

        Assert.Equal(ErrorCode.None, Change(("topics", "orders"), ("bootstrap.servers", "source:9092")));
        Assert.Equal(ErrorCode.InvalidConfig, Change((name, value)));
        Assert.Equal(ErrorCode.None, Change((name, value), password));
    }

    [Theory]
    [InlineData("schemas.url", "https://ada:secret@source:8081", ErrorCode.InvalidConfig)]
    [InlineData("connect.url", "HTTPS://ada:secret@source:8083", ErrorCode.InvalidConfig)]
    [InlineData("connect.own.url", "https://ada:secret@target:8083", ErrorCode.InvalidConfig)]
    [InlineData("schemas.url", "https://source:8081", ErrorCode.None)]
    [InlineData("schemas.url", "http://ada:secret@source:8081", ErrorCode.None)]
    public void A_login_in_a_url_is_needed_again_for_a_new_trust_store(string name, string url, ErrorCode expected)
    {
        Start();
        Assert.Equal(ErrorCode.None, Change(("security.protocol", "SSL"), (name, url)));
        Assert.Equal(ErrorCode.None, Change(("bootstrap.servers", "other:9092")));

        Assert.Equal(expected, Change(("ssl.truststore.location", "other.pem")));
        Assert.Equal(ErrorCode.None, Change(("ssl.truststore.location", "third.pem"), (name, url)));
    }

    [Fact]
    public void Stale_state_changes_are_rejected_and_a_forced_cutover_cannot_be_reverted()
    {
        StartWithTopic(partitions: 1);
        Assert.Equal(ErrorCode.InvalidRequest, ChangeState(Orders, MirrorState.Switched));
        AlterMirror(MirrorAction.Switch, new() { Topics = [new() { Name = "orders" }] });
        var staleState = Orders;
        AlterMirror(MirrorAction.Switch, new() { Topics = [new() { Name = "orders" }], IsFinal = true });
        Assert.Equal(ErrorCode.InvalidUpdateVersion, ChangeState(staleState, MirrorState.Following));
        Assert.Equal(ErrorCode.InvalidRequest, ChangeState(Orders, MirrorState.Following));
        Assert.Equal((MirrorState.Sealing, true), (Orders.State, Orders.IsReadOnly));
    }

    [Fact]
    public void Progress_is_replaced_only_if_it_is_the_expected_one()
    {
        StartWithTopic(partitions: 1);
        var seen = Orders.Progress;

        Assert.Equal(ErrorCode.None, SetProgress(progress => progress.SkippingGroup = "first"));
        Assert.Equal(ErrorCode.InvalidUpdateVersion, SetProgress(progress => progress.FirstPartitionCount = 1));
        Assert.Equal("first", Orders.Progress.SkippingGroup);

        ErrorCode SetProgress(Action<MirrorTopicProgress> change) => AlterMirror(
            MirrorAction.SetProgress,
            new()
            {
                Topics =
                    [new() { TopicId = Orders.Id, ExpectedProgress = seen.Encode(), Progress = seen.With(change).Encode() }],
            });
    }

    [Fact]
    public void A_failover_of_release_050_names_its_id_in_a_setting()
    {
        StartWithTopic(partitions: 1);
        var id = new AlterMirrorRequest.Setting { Name = "failover.request", Value = "22222222000000000000000000000002" };

        AlterMirror(
            MirrorAction.Switch, new() { Topics = [new() { Name = "orders" }], IsFinal = true, Settings = [id] });

        Assert.Equal(Images.Payments, Orders.Progress.FailoverId);
    }

    [Fact]
    public void Cutover_offsets_must_cover_all_partitions_and_survive_a_snapshot()
    {
        const int Partitions = 2500;
        StartWithTopic(Partitions);
        AlterMirror(MirrorAction.Switch, new() { Topics = [new() { Name = "orders" }], IsFinal = true });
        List<long> ends = [.. Enumerable.Range(0, Partitions).Select(index => long.MaxValue - index)];
        Assert.Equal(ErrorCode.InvalidUpdateVersion, ChangeState(Orders, MirrorState.Switched, ends[1..]));
        Assert.Equal(ErrorCode.None, ChangeState(Orders, MirrorState.Switched, ends));
        AlterMirror(MirrorAction.Pause, new());

        _image = Images.Of([.. ImageRecords.Of(_image)]);
        Assert.Equal(("orders", MirrorState.Switched, true), (Orders.Name, Orders.State, Orders.IsPaused));
        Assert.Equal(ends, Orders.SwitchOffsets);
        AlterMirror(MirrorAction.Stop, new());
        Assert.True(
            _image.Mirrors is { IsEmpty: true, Topics.IsEmpty: true } && _image.FindTopic("orders") is not null);
    }

    private ErrorCode Start() => AlterMirror(
        MirrorAction.Start,
        new()
        {
            Settings =
            [
                new() { Name = "bootstrap.servers", Value = "source:9092" },
                new() { Name = "topics", Value = "*" },
            ],
        });

    private void StartWithTopic(int partitions)
    {
        Start();
        Assert.Equal(
            ErrorCode.None,
            AlterMirror(
                MirrorAction.AddTopics, new() { Topics = [new() { Name = "orders", Partitions = partitions }] }));
    }

    private ErrorCode Change(params (string Name, string Value)[] changes)
    {
        var settings = changes.Select(
            change => new AlterMirrorRequest.Setting { Name = change.Name, Value = change.Value });
        return AlterMirror(MirrorAction.Change, new() { Settings = [.. settings] });
    }

    private ErrorCode ChangeState(MirroredTopic seen, MirrorState to, List<long>? ends = null) => AlterMirror(
        MirrorAction.Move,
        new()
        {
            State = (sbyte)to,
            Topics = [new() { TopicId = seen.Id, Epoch = seen.Epoch, SwitchOffsets = ends ?? [] }],
        });

    private ErrorCode AlterMirror(MirrorAction action, AlterMirrorRequest request)
    {
        request.Mirror = "old";
        request.Action = (sbyte)action;
        var decision = MirrorDecisions.Decide(_image, request, _context);
        _image = _image.Apply([.. decision.Records]);
        return ((AlterMirrorResponse)decision.Response).ErrorCode;
    }
}
