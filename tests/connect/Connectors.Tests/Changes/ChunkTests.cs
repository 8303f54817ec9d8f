using Milena.Connect.Api;
using Milena.Connectors.Changes;
using Milena.Connectors.Postgres;

namespace Milena.Connectors.Tests.Changes;

public sealed class ChunkTests
{
    private static readonly ChangeSettings Settings = new CaptureSettings(
        new PostgresConnector().Config.Parse(new Dictionary<string, string?>
        {
            ["database.hostname"] = "x",
            ["database.user"] = "x",
            ["database.dbname"] = "x",
            ["topic.prefix"] = "x",
        }));

    private static readonly CapturedTable Table = CreateTable("t", "id", "a", "b");

    private readonly Chunk _chunk =
        new([.. Enumerable.Range(1, 4).Select(id => new SnapshotRow(Table, [$"{id}", "a", "b"]))]);

    private IEnumerable<string> Rows => _chunk.Rows.Select(row => string.Join(' ', row.Values));

    [Fact]
    public void A_change_removes_the_snapshot_rows_with_its_old_and_new_keys_in_the_same_table()
    {
        // The arguments are the row before and after the change. Two nulls mean a truncation.
        _chunk.Apply(CreateTable("other", "id", "a", "b"), null, null);
        _chunk.Apply(Table, ["1", null, null], ["2", "x", "y"]);
        _chunk.Apply(Table, ["4", null, null], null);

        Assert.Equal(["3 a b"], Rows);
        Assert.Equal("4", Assert.Single(_chunk.LastKey));

        _chunk.Apply(Table, null, null);
        Assert.Empty(Rows);
    }

    [Fact]
    public void An_update_with_unavailable_values_is_merged_into_the_snapshot_row()
    {
        _chunk.Apply(Table, null, ["1", "x", CapturedTable.Unavailable]);
        _chunk.Apply(Table, null, ["1", CapturedTable.Unavailable, CapturedTable.Unavailable]);

        Assert.Equal("1 x b", Rows.First());
        Assert.False(_chunk.IsStale);
    }

    [Theory]
    [InlineData("number", "a")]
    [InlineData("id", "renamed")]
    public void A_change_that_cannot_be_matched_makes_the_chunk_stale(string key, string column)
    {
        _chunk.Apply(CreateTable("t", key, column, "b"), null, ["1", "x", CapturedTable.Unavailable]);

        Assert.True(_chunk.IsStale);
    }

    [Theory]
    [InlineData("short", null)]
    [InlineData("", "[1")]
    [InlineData("", "[]")]
    public void An_offset_with_damaged_progress_is_refused(string tables, string? after) => Assert.Contains(
        "snapshot_tables",
        Assert.Throws<ConnectException>(() => new PostgresConnector().CheckOffset(
            new Dictionary<string, object?> { ["server"] = "x" },
            new Dictionary<string, object?>
            {
                ["lsn"] = 1L,
                ["snapshot_tables"] = tables,
                ["chunk_after"] = after,
            })).Message,
        StringComparison.Ordinal);

    private static CapturedTable CreateTable(string name, params string[] columns)
    {
        var type = new ColumnType(Schema.String, text => text, "");
        var all = columns.Select((column, index) => new CapturedColumn(column, index, type, IsOptional: true, null))
            .ToList();
        return new CapturedTable(Settings, Envelope.SourceSchemaOf("test"), "public", name, all, [all[0]]);
    }
}
