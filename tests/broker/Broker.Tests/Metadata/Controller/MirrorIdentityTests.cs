using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Migrations;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Metadata.Controller;

/// <summary>
/// A mirror cluster must not reuse the producer ids or leader epochs of its source. It therefore allocates producer ids
/// from its own range, called a slot, and keeps its leader epochs above those of the source.
/// </summary>
public sealed class MirrorIdentityTests
{
    private const int LeaderEpochGap = MirrorTopicProgress.LeaderEpochGap;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, TestProfile.IsNightly ? 500 : 20)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void In_a_tree_of_mirrors_no_cluster_reuses_producer_ids_or_leader_epochs_of_its_source(int seed)
    {
        var random = new Random(seed);
        List<Site> sites = [new("root", seed)];
        sites[0].CreateTopic();
        var blocks = new List<long> { sites[0].AllocateProducerIds() };
        while (sites.Count < 6)
        {
            var source = sites[random.Next(sites.Count)];
            var site = new Site($"{seed}-{sites.Count}", random.Next());
            site.AllocateProducerIds();
            site.Follow(source, isEarlierVersion: random.Next(3) == 0);
            sites.Add(site);
            for (var steps = random.Next(6); steps > 0; steps--)
            {
                source.Elect(random.Next(LeaderEpochGap / 2));
                site.MarkEpochOf(source);
                Assert.True(site.Epochs.Min() > source.Epochs.Max());
                site.Restart();
                blocks.AddRange([source.AllocateProducerIds(), site.AllocateProducerIds()]);
            }

            // The mirror never learns of these elections.
            source.Elect(random.Next(LeaderEpochGap / 2));
            site.CutOver();
            Assert.Equal(site.Epochs, site.Image.Mirrors.FirstEpochs.Values.Single());
            site.Stop();
            site.AddPartition();
            site.Restart();
            blocks.AddRange([source.AllocateProducerIds(), site.AllocateProducerIds()]);
            Assert.True(site.Epochs.Min() > source.Epochs.Max());
            Assert.NotEqual(source.Slot, site.Slot);
        }

        blocks.Sort();
        Assert.All(
            blocks.Zip(blocks.Skip(1)),
            pair => Assert.True(pair.Second - pair.First >= AllocateProducerIdsDecision.BlockSize));
        Assert.True(blocks[^1] < 1L << 53);
        Assert.Null(sites[0].Slot);
    }

    [Fact]
    public void A_mirror_takes_the_next_slot_if_its_own_collides_with_that_of_its_source()
    {
        var root = new Site("root", 1);
        var first = new Site("same", 1);
        var second = new Site("same", 1);
        root.CreateTopic();
        first.Follow(root, isEarlierVersion: false);
        second.Follow(first, isEarlierVersion: false);
        Assert.Equal(first.Slot + 1, second.Slot);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_mirror_created_by_an_older_version_gets_a_slot_on_restart(bool isStopped)
    {
        var source = new Site("source", 1);
        var site = new Site("site", 2);
        source.CreateTopic();
        site.Follow(source, isEarlierVersion: true);
        if (isStopped)
        {
            site.CutOver();
            site.Stop();
            site.ForgetSlot();
        }

        Assert.Null(site.Slot);
        site.Restart();
        Assert.NotNull(site.Slot);
        Assert.True(ProducerIdRanges.IsRetired(source.AllocateProducerIds(), site.AllocateProducerIds()));
    }

    [Fact]
    public void A_cluster_without_mirrors_starts_producer_ids_and_epochs_at_zero_even_after_a_dry_run()
    {
        var site = new Site("alone", 1);
        site.StartMirror("source", validateOnly: true);
        site.CreateTopic();
        site.Elect(5);
        site.AddPartition();
        site.Restart();
        Assert.Equal((null, 0L), (site.Slot, site.AllocateProducerIds()));
        Assert.Equal([5, 5, 0], site.Epochs);
    }

    [Fact]
    public void Mirror_epochs_leave_room_for_elections_even_if_the_source_has_the_maximum_epoch()
    {
        var source = new Site("source", 1);
        var site = new Site("site", 2);
        source.CreateTopic();
        source.Elect(int.MaxValue);
        site.Follow(source, isEarlierVersion: false);
        site.CutOver();
        Assert.All(
            site.Epochs,
            epoch => Assert.InRange(epoch, LeaderEpochGap, int.MaxValue - LeaderEpochGap));
    }

    /// <summary>The controller of a cluster with one topic.</summary>
    private sealed class Site(string clusterId, int seed)
    {
        private readonly ControllerContext _context =
            Decisions.Context() with { ClusterId = clusterId, Random = new Random(seed) };
        private string _sourceId = "";

        public MetadataImage Image { get; private set; } = Images.Of(Images.Broker(1));

        public int? Slot => MirrorIdentities.SlotOf(Image);

        public IEnumerable<int> Epochs => Topic.Partitions.Select(partition => partition.LeaderEpoch);

        private TopicImage Topic => Image.FindTopic("orders")!;

        private MirroredTopic Mirrored => Image.Mirrors.Find(Topic.Id)!;

        public void CreateTopic() => Image = Image.Apply(
            Images.Topic("orders", Images.Orders),
            Images.Partition(Images.Orders, 0, 1),
            Images.Partition(Images.Orders, 1, 1));

        public void Elect(int times) => SetEpochs(epoch => epoch + times);

        public void AddPartition() => Apply(CreatePartitionsDecision.Decide(
            Image,
            new() { Topics = [new() { Name = "orders", Count = Topic.Partitions.Length + 1, Assignments = null }] },
            _context));

        public long AllocateProducerIds() => ((AllocateProducerIdsResponse)Apply(
            AllocateProducerIdsDecision.Decide(Image, new() { BrokerId = 1, BrokerEpoch = 0 }))).ProducerIdStart;

        /// <summary>A new controller reads a snapshot.</summary>
        public void Restart()
        {
            Image = Images.Of([.. ImageRecords.Of(Image)]);
            Image = Image.Apply([.. MirrorSlotUpgrade.Reconcile(Image, _context)]);
        }

        public void StartMirror(string sourceId, bool validateOnly = false)
        {
            _sourceId = sourceId;
            Alter(MirrorAction.Start, new()
            {
                Settings =
                [
                    new() { Name = "bootstrap.servers", Value = "source:9092" },
                    new() { Name = "topics", Value = "*" },
                ],
                ValidateOnly = validateOnly,
            });
        }

        /// <param name="isEarlierVersion">Whether to store the metadata like a version that had no slots.</param>
        public void Follow(Site source, bool isEarlierVersion)
        {
            StartMirror(source._context.ClusterId);
            Alter(
                MirrorAction.AddTopics,
                new() { Topics = [new() { Name = "orders", Partitions = 2, Epoch = source.Epochs.Max() }] });
            if (isEarlierVersion)
            {
                Image = Image.Apply([.. MirrorRecords.Write(Image, Mirrored with { Progress = new() })]);
                SetEpochs(_ => 0);
                ForgetSlot();
                if (source.Slot is not null || source.Epochs.Max() > 0)
                {
                    MarkEpochOf(source);
                }
            }
        }

        public void ForgetSlot() =>
            Image = Image.Apply(new ProducerIdsRecord { NextProducerId = AllocateProducerIdsDecision.BlockSize });

        public void MarkEpochOf(Site source)
        {
            var topic = CreateAlteredTopic();
            topic.ExpectedProgress = Mirrored.Progress.Encode();
            topic.Progress = Mirrored.Progress.With(
                progress => progress.SourceLeaderEpoch = source.Epochs.Max()).Encode();
            Alter(MirrorAction.SetProgress, new() { Topics = [topic] });
        }

        public void CutOver()
        {
            Alter(MirrorAction.Switch, new() { Topics = [CreateAlteredTopic()], IsFinal = true });
            var topic = CreateAlteredTopic();
            topic.SwitchOffsets = [0, 0];
            Alter(MirrorAction.Move, new() { State = (sbyte)MirrorState.Switched, Topics = [topic] });
        }

        public void Stop() => Alter(MirrorAction.Stop, new());

        private AlterMirrorRequest.AlteredTopic CreateAlteredTopic() =>
            new() { Name = "orders", TopicId = Topic.Id, Epoch = Mirrored.Epoch };

        private void SetEpochs(Func<int, int> change) => Image = Image.Apply([.. Topic.Partitions.Select(
            (partition, index) =>
                ImageRecords.Of(Topic.Id, index, partition with { LeaderEpoch = change(partition.LeaderEpoch) }))]);

        private void Alter(MirrorAction action, AlterMirrorRequest request)
        {
            request.Mirror = "old";
            request.Action = (sbyte)action;
            request.SourceClusterId = _sourceId;
            Assert.Equal(
                ErrorCode.None,
                ((AlterMirrorResponse)Apply(MirrorDecisions.Decide(Image, request, _context))).ErrorCode);
        }

        private IResponseMessage Apply(Decision decision)
        {
            Image = Image.Apply([.. decision.Records]);
            return decision.Response;
        }
    }
}
