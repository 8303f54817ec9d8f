using Microsoft.Extensions.Time.Testing;
using Milena.Platform;
using Milena.Support;

namespace Milena.Foundation.Tests.Platform;

public sealed class MediumBuffersTests
{
    private const int Size = 1 << 16;

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_returned_array_can_be_rented_once_from_another_thread()
    {
        var pool = new MediumBuffers(maxBytes: 10 * Size, _time);
        var array = pool.Rent(Size - 1);
        pool.Return(array);

        Assert.NotSame(array, pool.Rent(Size + 1));
        Assert.Same(array, await OwnThreads.Run(() => pool.Rent(Size)));
        Assert.NotSame(array, pool.Rent(Size));
    }

    [Fact]
    public async Task Free_arrays_stay_within_the_limit_and_are_dropped_when_unused()
    {
        var pool = new MediumBuffers(maxBytes: 3 * Size, _time);
        var arrays = Enumerable.Range(0, 10).Select(_ => pool.Rent(Size)).ToList();
        arrays.ForEach(pool.Return);
        Assert.Equal(3 * Size, pool.FreeBytes);

        await Wait.UntilAsync(() =>
        {
            _time.Advance(MediumBuffers.TrimInterval);
            return pool.FreeBytes == 0;
        });
    }
}
