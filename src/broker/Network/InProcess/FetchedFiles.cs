using Milena.Platform;
using Milena.Protocol;

namespace Milena.Network;

/// <summary>
/// Reads the records of a fetch from their files into memory, for a client that gets the response as an object.
/// </summary>
internal static class FetchedFiles
{
    /// <summary>Cached bytes are read at once, the rest on a disk thread. The files are always released.</summary>
    /// <returns>The pooled array that now holds the records; null if the response has none.</returns>
    /// <exception cref="EndOfStreamException">A file is shorter than the response says.</exception>
    public static async ValueTask<byte[]?> ReadAsync(IResponseMessage? response, Func<Action, Task> onDiskThread)
    {
        if (FindFileBackedRecords(response) is not { Count: > 0 } fileRecords)
        {
            return null;
        }

        var buffer = BytePool.Rent(fileRecords.Sum(file => file.Records.Length));
        try
        {
            var position = 0;
            foreach (var (records, replace) in fileRecords)
            {
                var source = records.Source!;
                var memory = buffer.AsMemory(position, source.Length);
                position += source.Length;
                var read = RecordsReader.ReadCached(source, 0, memory.Span);
                if (read < source.Length)
                {
                    await onDiskThread(() => ReadRemainingBytes(source, read, memory.Span)).ConfigureAwait(false);
                }

                replace(new Records(memory));
                source.Dispose();
            }

            return buffer;
        }
        catch
        {
            fileRecords.ForEach(file => file.Records.Dispose());
            BytePool.Return(buffer);
            throw;
        }
    }

    /// <summary>The response's file-backed records, each with a callback that replaces them.</summary>
    private static List<(Records Records, Action<Records> Replace)>? FindFileBackedRecords(
        IResponseMessage? response) => response switch
        {
            FetchResponse fetch => FindInFetch(fetch),
            ShareFetchResponse shareFetch => FindInShareFetch(shareFetch),
            _ => null,
        };

    private static List<(Records Records, Action<Records> Replace)> FindInFetch(FetchResponse response)
    {
        var found = new List<(Records, Action<Records>)>();
        var partitions = response.Responses.SelectMany(topic => topic.Partitions);
        foreach (var partition in partitions.Where(partition => partition.Records.Source is not null))
        {
            found.Add((partition.Records, records => partition.Records = records));
        }

        return found;
    }

    private static List<(Records Records, Action<Records> Replace)> FindInShareFetch(ShareFetchResponse response)
    {
        var found = new List<(Records, Action<Records>)>();
        var partitions = response.Responses.SelectMany(topic => topic.Partitions);
        foreach (var partition in partitions.Where(partition => partition.Records.Source is not null))
        {
            found.Add((partition.Records, records => partition.Records = records));
        }

        return found;
    }

    private static void ReadRemainingBytes(IRecordsSource source, int position, Span<byte> destination)
    {
        while (position < destination.Length)
        {
            var read = source.Read(position, destination[position..]);
            if (read <= 0)
            {
                throw new EndOfStreamException(
                    $"A segment ended {destination.Length - position} bytes before the end that its response has announced.");
            }

            position += read;
        }
    }
}
