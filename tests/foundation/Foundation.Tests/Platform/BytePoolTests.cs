using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class BytePoolTests
{
    [Fact]
    public void A_large_buffer_is_at_most_twice_the_requested_size_and_is_never_rented_twice()
    {
        const int Size = (33 << 20) + 1;
        var first = BytePool.Rent(Size);
        Assert.InRange(first.Length, Size, (2 * Size) + 1);
        BytePool.Return(first);

        Assert.NotSame(BytePool.Rent(Size), BytePool.Rent(Size));
    }
}
