using System.Runtime.ExceptionServices;
using Akka;
using Akka.Streams.Dsl;

namespace Milena.Client.Akka;

internal static class AsyncFlow
{
    /// <summary>
    /// Like <c>SelectAsync</c>, but the supervision strategy gets the error itself instead of an
    /// <see cref="AggregateException"/>.
    /// </summary>
    public static Flow<TIn, TOut, NotUsed> Of<TIn, TOut>(int parallelism, Func<TIn, Task<TOut>> select)
    {
        return Flow.Create<TIn>().SelectAsync(parallelism, SelectCapturingErrorAsync).Select(static result =>
        {
            result.Error?.Throw();
            return result.Value;
        });

        async Task<(TOut Value, ExceptionDispatchInfo? Error)> SelectCapturingErrorAsync(TIn element)
        {
            try
            {
                return (await select(element).ConfigureAwait(false), null);
            }
            catch (Exception e)
            {
                return (default!, ExceptionDispatchInfo.Capture(e));
            }
        }
    }
}
