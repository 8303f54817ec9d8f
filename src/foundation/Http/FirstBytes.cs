using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Milena.Http;

/// <summary>Tells the protocols of one port apart by the first bytes of a connection.</summary>
internal static class FirstBytes
{
    /// <summary>
    /// Longer than any client needs to send its first request, and as long as Kestrel keeps idle connections.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(130);

    public static async Task<bool> BeginsWithAsync(this ConnectionContext connection, byte[] preface)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
        timeout.CancelAfter(Timeout);
        var input = connection.Transport.Input;
        try
        {
            while (true)
            {
                var read = await input.ReadAsync(timeout.Token);
                var firstBytes = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, preface.Length)).ToArray();
                var matchesSoFar = preface.AsSpan().StartsWith(firstBytes);
                var hasEnoughBytes = firstBytes.Length == preface.Length;
                if (!matchesSoFar || hasEnoughBytes || read.IsCompleted)
                {
                    // Nothing is consumed, so that Kestrel reads the same bytes.
                    input.AdvanceTo(consumed: read.Buffer.Start, examined: read.Buffer.Start);
                    return matchesSoFar && hasEnoughBytes;
                }

                input.AdvanceTo(consumed: read.Buffer.Start, examined: read.Buffer.End);
            }
        }
        catch (OperationCanceledException)
        {
            connection.Abort(new ConnectionAbortedException("The client has sent nothing."));
            return false;
        }
    }
}
