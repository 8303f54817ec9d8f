using System.Collections.Immutable;
using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>
/// A set of global transaction ids (GTIDs). Unlike a binlog file position, a GTID set is valid on every server of a
/// cluster.
/// </summary>
internal abstract class GtidSet
{
    /// <exception cref="ConnectException">The text is not a valid GTID set for this server type.</exception>
    public static GtidSet Parse(string text, bool isMariaDb)
    {
        try
        {
            GtidSet empty = isMariaDb ? new MariaDbGtids([]) : new MySqlGtids([]);
            return text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Aggregate(empty, (set, item) => set.With(item));
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            var expected = isMariaDb ? "MariaDB's GTIDs" : "MySQL's GTIDs without tags";
            throw new ConnectException($"'{text}' is no set of {expected}.", e);
        }
    }

    /// <param name="gtid">One id, or one element of a set's text.</param>
    public abstract GtidSet With(string gtid);

    /// <summary>Whether this set contains every transaction of another set of the same type.</summary>
    public abstract bool Covers(GtidSet other);

    protected static long ParseNumber(string text) => long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);
}

/// <summary>The last transaction of each replication domain, as DOMAIN-SERVER-SEQUENCE.</summary>
internal sealed class MariaDbGtids(ImmutableDictionary<long, (long Server, long Sequence)> last) : GtidSet
{
    private readonly ImmutableDictionary<long, (long Server, long Sequence)> _last = last;

    public override GtidSet With(string gtid)
    {
        if (gtid.Split('-') is not [var domain, var server, var sequence])
        {
            throw new FormatException();
        }

        return new MariaDbGtids(_last.SetItem(ParseNumber(domain), (ParseNumber(server), ParseNumber(sequence))));
    }

    /// <summary>
    /// Compares only the domains. The server checks the transactions, but it would ignore a domain that it does not
    /// know.
    /// </summary>
    public override bool Covers(GtidSet other) => ((MariaDbGtids)other)._last.Keys.All(_last.ContainsKey);

    public override string ToString() =>
        string.Join(
            ',',
            _last.OrderBy(pair => pair.Key).Select(pair => $"{pair.Key}-{pair.Value.Server}-{pair.Value.Sequence}"));
}

/// <summary>
/// The ranges of transaction numbers per originating server, as in UUID:1-5:7. The ranges are sorted, and adjacent
/// ranges are merged.
/// </summary>
internal sealed class MySqlGtids(ImmutableDictionary<Guid, (long First, long Last)[]> ranges) : GtidSet
{
    private readonly ImmutableDictionary<Guid, (long First, long Last)[]> _ranges = ranges;

    public override GtidSet With(string gtid)
    {
        var parts = gtid.Split(':');
        var server = Guid.Parse(parts[0]);
        var added = parts.Skip(1)
            .Select(part => part.Split('-'))
            .Select(ends => (First: ParseNumber(ends[0]), Last: ParseNumber(ends[^1])));
        var merged = new List<(long First, long Last)>();
        foreach (var range in _ranges.GetValueOrDefault(server, []).Concat(added).Order())
        {
            if (merged.Count > 0 && range.First - 1 <= merged[^1].Last)
            {
                merged[^1] = (merged[^1].First, Math.Max(merged[^1].Last, range.Last));
            }
            else
            {
                merged.Add(range);
            }
        }

        return new MySqlGtids(_ranges.SetItem(server, [.. merged]));
    }

    public override bool Covers(GtidSet other) =>
        ((MySqlGtids)other)._ranges.All(server => server.Value.All(range => CoversRange(server.Key, range)));

    /// <summary>Encodes the set for COM_BINLOG_DUMP_GTID, in which the end of a range is exclusive.</summary>
    public byte[] ToBytes()
    {
        var bytes = new List<byte>();
        bytes.AddRange(BitConverter.GetBytes((long)_ranges.Count));
        foreach (var (server, serverRanges) in _ranges)
        {
            bytes.AddRange(server.ToByteArray(bigEndian: true));
            bytes.AddRange(BitConverter.GetBytes(serverRanges.LongLength));
            foreach (var (first, last) in serverRanges)
            {
                bytes.AddRange(BitConverter.GetBytes(first));
                bytes.AddRange(BitConverter.GetBytes(last + 1));
            }
        }

        return [.. bytes];
    }

    public override string ToString()
    {
        var servers = _ranges.OrderBy(server => server.Key);
        return string.Join(',', servers.Select(server => $"{server.Key}{FormatRanges(server.Value)}"));
    }

    private static string FormatRanges((long First, long Last)[] serverRanges) =>
        string.Concat(serverRanges.Select(range => $":{range.First}-{range.Last}"));

    private bool CoversRange(Guid server, (long First, long Last) range) =>
        _ranges.GetValueOrDefault(server, []).Any(own => own.First <= range.First && range.Last <= own.Last);
}
