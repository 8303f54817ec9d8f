using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Protocol.Migrations;
using Milena.Support;

namespace Milena.Foundation.Tests.Protocol;

/// <summary>The translations for peers of 0.5.0. Its codec has written the hex texts.</summary>
public sealed class Release05Tests
{
    private const short FetchVersion = 18;

    [Theory]
    [InlineData("0000", "01020D0000000000000007FFFFFFFF000000", 7, -1, -1, -1)]
    [InlineData("0000", "02000DFFFFFFFF000000000000000900020DFFFFFFFFFFFFFFFF00000003000000", 0, 9, 3, -1)]
    [InlineData("0000", "02000DFFFFFFFF000000000000000900020D000000000000000700000003000000", 7, 9, 3, -1)]
    [InlineData("0002", "01020D0000000000000005FFFFFFFF000000", 0, -1, -1, 5)]
    public void Fetch_fields_are_read_from_and_written_to_their_old_places(
        string error, string tags, long purged, long compactionEnd, int compactionEpoch, long damageEnd)
    {
        var old = ReadPartition(error, tags);

        Release05Fetch.ReadOldFields(old);

        Assert.Equal(
            (purged, compactionEnd, compactionEpoch, damageEnd),
            (old.PurgedOffset, old.CompactionEndOffset, old.CompactionEndEpoch, old.DamageEndOffset));

        var own = new FetchResponse.PartitionData
        {
            PurgedOffset = purged,
            CompactionEndOffset = compactionEnd,
            CompactionEndEpoch = compactionEpoch,
            DamageEndOffset = damageEnd,
        };
        Assert.True(Release05Fetch.HasFieldsToTranslate(own, FetchVersion));

        Release05Fetch.WriteOldFields(own);

        Assert.Equal(GetOldFields(old), GetOldFields(own));
    }

    [Fact]
    public void A_divergence_is_no_compaction_end_and_own_fields_stay()
    {
        var data = new FetchResponse.PartitionData
        {
            DivergingEpoch = new() { Epoch = 0, EndOffset = 4 },
            PurgedOffset = 2,
        };

        Release05Fetch.ReadOldFields(data);

        Assert.Equal((2, -1), (data.PurgedOffset, data.CompactionEndOffset));
    }

    [Theory]
    [InlineData(FailbackReplay.FirstProducerId, 0xCAFEF00D)]
    [InlineData(7, FailbackReplay.NoCrc)]
    public void Only_the_leader_epoch_of_a_replay_is_its_original_crc(long producerId, uint expected)
    {
        var batch = Batches.Idempotent(producerId, epoch: 0, sequence: 0);

        Release05Replay.WriteOriginalCrc(batch, 0xCAFEF00D);

        Assert.Equal("CAFEF00D", Convert.ToHexString(batch.AsSpan(12, 4)));
        RecordBatchHeader.TryRead(batch, out var header);
        Assert.Equal(expected, Release05Replay.ReadOriginalCrc(FailbackReplay.NoCrc, header));
        Assert.Equal(5u, Release05Replay.ReadOriginalCrc(5, header with { LeaderEpoch = RecordBatchHeader.None }));
    }

    [Fact]
    public async Task A_long_report_travels_as_settings_in_pieces()
    {
        var report = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 15_000)));
        var settings = new DescribeConfigsResponse { Results = [new()] };

        var response = await Release05Reports.RequestAsync(
            brokerId: 2, new DescribeReportRequest { Kind = (sbyte)ReportKind.Access }, RespondAsync);

        Assert.Equal(report, response.Report.ToArray());
        Assert.Equal(
            [("milena.report.access.0", 30_000), ("milena.report.access.1", 30_000), ("milena.report.access.2", 3890)],
            settings.Results[0].Configs.Select(piece => (piece.Name, piece.Value!.Length)));

        async Task<DescribeConfigsResponse> RespondAsync(DescribeConfigsRequest request)
        {
            Assert.Equal(["milena.report.access"], request.Resources[0].ConfigurationKeys);
            await Release05Reports.AddSettingsAsync(
                request, settings, _ => Task.FromResult(new DescribeReportResponse { Report = report }));
            return settings;
        }
    }

    [Fact]
    public async Task Decisions_need_an_upgraded_broker()
    {
        var response = await Release05Reports.RequestAsync(
            brokerId: 2, new DescribeReportRequest { Client = new() }, _ => throw new InvalidOperationException());

        Assert.Equal(ErrorCode.UnsupportedVersion, response.ErrorCode);
        Assert.StartsWith("Broker 2 runs release 0.5.0. Upgrade it", response.ErrorMessage, StringComparison.Ordinal);
    }

    private static FetchResponse.PartitionData ReadPartition(string error, string tags)
    {
        const string beforeError = "0000000000000000000002000000000000000000000000000000000200000000";
        const string beforeTags = "0000000000000000FFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF01FFFFFFFF01";
        var bytes = Convert.FromHexString(beforeError + error + beforeTags + tags);
        Assert.True(FetchResponse.TryRead(bytes, FetchVersion, out var response));
        return response.Responses[0].Partitions[0];
    }

    private static (int, long, int, long) GetOldFields(FetchResponse.PartitionData data) =>
        (data.SnapshotId.Epoch, data.SnapshotId.EndOffset, data.DivergingEpoch.Epoch, data.DivergingEpoch.EndOffset);
}
