namespace Milena.Streams.Tests;

public sealed class PunctuationsTests
{
    [Fact]
    public void An_action_that_an_earlier_one_cancels_is_not_run()
    {
        var punctuations = new Punctuations(TimeProvider.System);
        var interval = TimeSpan.FromSeconds(1);
        IDisposable? second = null;
        punctuations.Add(interval, PunctuationTime.Stream, 0, _ => second!.Dispose());
        second = punctuations.Add(interval, PunctuationTime.Stream, 0, _ => Assert.Fail("It was cancelled."));

        Assert.True(punctuations.RunDueActions(streamTimeMs: 1));
    }
}
