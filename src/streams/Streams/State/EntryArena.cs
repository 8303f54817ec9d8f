using System.Buffers;

namespace Milena.Streams;

/// <summary>The pooled arrays that hold packed entries. New entries are appended to the current array.</summary>
/// <remarks>
/// A position encodes where an entry is. It is never 0, because array 0 is always empty:
/// <code>
/// bits 31-15  number of the array
/// bits 14-0   start within the array, divided by the alignment
/// </code>
/// </remarks>
internal sealed class EntryArena
{
    private const int StartBits = 15;
    private const uint StartMask = (1 << StartBits) - 1;
    private const int MinArrayBytes = 512;
    private const int MaxArrayBytes = PackedEntry.Alignment << StartBits;
    private const int MaxArrays = 1 << (32 - StartBits);

    private readonly Stack<int> _freeChunkNumbers = [];
    private readonly Queue<int> _sparseChunkNumbers = [];
    private Chunk[] _chunks = [new([])];
    private int _chunkCount = 1;
    private int _currentChunk;
    private long _liveBytes;

    /// <summary>
    /// Whether a full array is sparse, which means that more than a third of it has been freed. The caller should move
    /// the array's live entries, and then call <see cref="ReleaseSparse"/>.
    /// </summary>
    public bool HasSparse => _sparseChunkNumbers.Count > 0;

    public PackedEntry this[uint position] =>
        new(_chunks[position >> StartBits].Array, (int)(position & StartMask) * PackedEntry.Alignment);

    /// <exception cref="StreamsException">All positions are taken.</exception>
    public uint Allocate(int size)
    {
        if (size > _chunks[_currentChunk].Array.Length - _chunks[_currentChunk].UsedBytes)
        {
            AddArray(size);
        }

        ref var chunk = ref _chunks[_currentChunk];
        var position = EncodePosition(_currentChunk, chunk.UsedBytes);
        chunk.UsedBytes += size;
        _liveBytes += size;
        return position;
    }

    public void Free(uint position)
    {
        var entry = this[position];
        var number = (int)(position >> StartBits);
        entry.MarkFree();
        _chunks[number].FreedBytes += entry.Size;
        _liveBytes -= entry.Size;
        QueueIfSparse(number);
    }

    /// <summary>
    /// The positions of all entries. They are in the order of their allocation unless an array has been released.
    /// </summary>
    public IEnumerable<uint> EnumeratePositions() => EnumeratePositions(1, _chunkCount);

    /// <summary>The positions of the entries in the first sparse array.</summary>
    public IEnumerable<uint> EnumerateSparsePositions() =>
        EnumeratePositions(_sparseChunkNumbers.Peek(), _sparseChunkNumbers.Peek() + 1);

    public void ReleaseSparse()
    {
        _freeChunkNumbers.Push(_sparseChunkNumbers.Peek());
        ReleaseChunk(_sparseChunkNumbers.Dequeue());
    }

    public void Clear()
    {
        while (_chunkCount > 1)
        {
            _chunkCount--;
            ReleaseChunk(_chunkCount);
        }

        _freeChunkNumbers.Clear();
        _sparseChunkNumbers.Clear();
        _currentChunk = 0;
        _liveBytes = 0;
    }

    private static uint EncodePosition(int number, int start) =>
        ((uint)number << StartBits) | ((uint)start / PackedEntry.Alignment);

    private IEnumerable<uint> EnumeratePositions(int first, int end)
    {
        for (var number = first; number < end; number++)
        {
            for (var start = 0; start < _chunks[number].UsedBytes;)
            {
                var entry = new PackedEntry(_chunks[number].Array, start);
                if (!entry.IsFree)
                {
                    yield return EncodePosition(number, start);
                }

                start += entry.Size;
            }
        }
    }

    private void AddArray(int size)
    {
        if (_freeChunkNumbers.Count == 0 && _chunkCount == _chunks.Length)
        {
            if (_chunkCount == MaxArrays)
            {
                throw new StreamsException(
                    "One partition of a state store cannot keep more than 32 GiB in memory. Use more partitions, or a disk.");
            }

            Array.Resize(ref _chunks, 2 * _chunkCount);
        }

        var array = AllocateArray(size);
        var fullChunk = _currentChunk;
        if (_freeChunkNumbers.Count > 0)
        {
            _currentChunk = _freeChunkNumbers.Pop();
        }
        else
        {
            _currentChunk = _chunkCount;
            _chunkCount++;
        }

        _chunks[_currentChunk] = new Chunk(array);
        QueueIfSparse(fullChunk);
    }

    private byte[] AllocateArray(int entrySize)
    {
        if (entrySize > MaxArrayBytes)
        {
            // Give an oversized entry an array of its own. A position could not encode the start of an entry after it.
            return GC.AllocateUninitializedArray<byte>(entrySize);
        }

        var wantedBytes = Math.Max(_liveBytes / 2, 4 * entrySize);
        return ArrayPool<byte>.Shared.Rent((int)Math.Clamp(wantedBytes, MinArrayBytes, MaxArrayBytes));
    }

    private void QueueIfSparse(int number)
    {
        ref var chunk = ref _chunks[number];
        if (number != _currentChunk && !chunk.IsSparse && chunk.FreedBytes > chunk.UsedBytes / 3)
        {
            _sparseChunkNumbers.Enqueue(number);
            chunk.IsSparse = true;
        }
    }

    private void ReleaseChunk(int number)
    {
        var array = _chunks[number].Array;
        _chunks[number] = new Chunk([]);
        if (array.Length is > 0 and <= MaxArrayBytes)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }

    private record struct Chunk(byte[] Array, int UsedBytes = 0, int FreedBytes = 0, bool IsSparse = false);
}
