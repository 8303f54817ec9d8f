using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>
/// An authenticated connection. It runs one statement at a time, and cannot be reused after a statement is cancelled.
/// </summary>
internal sealed class Session(Packets packets) : IAsyncDisposable
{
    private const byte Quit = 1;
    private const byte Query = 3;

    public Packets Packets => packets;

    public static string Quote(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    /// <summary>Formats a string as a hexadecimal literal, which has the same meaning in every SQL mode.</summary>
    public static string FormatLiteral(string text) =>
        $"_utf8mb4 x'{Convert.ToHexString(Encoding.UTF8.GetBytes(text))}'";

    public async Task<List<string?[]>> QueryAsync(string statement, CancellationToken cancellation) =>
        await ReadAsync(statement, (_, bytes) => Encoding.UTF8.GetString(bytes.Span), cancellation)
            .ToListAsync(cancellation);

    /// <summary>The rows of a query, as they arrive.</summary>
    /// <param name="decode">Gets the index of a column and the bytes of a value that is not null.</param>
    public async IAsyncEnumerable<string?[]> ReadAsync(
        string statement,
        Func<int, ReadOnlyMemory<byte>, string?> decode,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await packets.SendCommandAsync([Query, .. Encoding.UTF8.GetBytes(statement)], cancellation);
        var header = new ByteReader(await packets.ReadAsync(cancellation));
        var hasResultSet = header.ReadPackedInt() > 0;
        if (!hasResultSet)
        {
            yield break;
        }

        var columnCount = 0;
        while (!Packets.IsEnd(await packets.ReadAsync(cancellation)))
        {
            columnCount++;
        }

        while (true)
        {
            var packet = await packets.ReadAsync(cancellation);
            if (Packets.IsEnd(packet))
            {
                yield break;
            }

            var reader = new ByteReader(packet);
            var values = new string?[columnCount];
            for (var i = 0; i < columnCount; i++)
            {
                var length = reader.ReadPackedInt();
                values[i] = length >= 0 ? decode(i, reader.ReadBytes(length)) : null;
            }

            yield return values;
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            // Without COM_QUIT, the server logs a warning about an aborted connection.
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
            await packets.SendCommandAsync([Quit], timeout.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or NotSupportedException)
        {
            // The connection is already broken, and the call that failed has reported the cause.
        }

        await packets.DisposeAsync();
    }
}
