using Milena.Protocol;
using Milena.Threading;

namespace Milena.Network;

/// <summary>Reads a response's records: from the page cache at once, otherwise on a disk thread.</summary>
internal static class RecordsReader
{
    /// <returns>Bytes read, at least one.</returns>
    /// <exception cref="EndOfStreamException">The file is shorter than the response has announced.</exception>
    public static ValueTask<int> ReadAsync(
        IRecordsSource source, int position, Memory<byte> destination, Func<Action, Task> onDiskThread)
    {
        var read = ReadCached(source, position, destination.Span);
        if (read > 0)
        {
            return ValueTask.FromResult(read);
        }

        return new ValueTask<int>(ReadFromDiskAsync(source, position, destination, onDiskThread));
    }

    /// <returns>Bytes that could be read without waiting for the disk; perhaps 0.</returns>
    public static int ReadCached(IRecordsSource source, int position, Span<byte> destination)
    {
        if (source.IsInMemory)
        {
            return source.Read(position, destination);
        }

        if (!source.TryGetFile(out var file, out var start))
        {
            return 0;
        }

        var read = CachedFile.Read(file, start + position, destination);
        source.ReleaseFile();
        return read;
    }

    private static async Task<int> ReadFromDiskAsync(
        IRecordsSource source, int position, Memory<byte> destination, Func<Action, Task> onDiskThread)
    {
        var read = 0;
        await onDiskThread(() => read = source.Read(position, destination.Span));
        if (read <= 0)
        {
            throw new EndOfStreamException(
                $"a segment ended {source.Length - position} bytes before the end that its response had announced");
        }

        return read;
    }
}
