namespace Milena.Streams;

/// <summary>Names the commands that continue an application whose state is unusable.</summary>
internal static class StateAdvice
{
    public static string DescribeRebuild(ApplicationSetup setup)
    {
        const string Reset = "Stop all instances of the application, delete its topics and offsets, and start it again";
        if (!setup.Options.ChecksState)
        {
            return $"{Reset}.";
        }

        var topics = string.Join(' ', setup.ChangelogTopics.Concat(setup.RepartitionTopics));
        return $"{Reset}, to rebuild its state from the input that remains: "
            + $"`milena group delete {setup.ApplicationId}`, `milena topic delete {topics} --if-exists`.";
    }

    /// <param name="resetOptions">The options of the offset reset that accepts the state.</param>
    public static StreamsException CreateError(
        ApplicationSetup setup, string problem, string resetOptions = "--to +0") =>
        new($"The application {setup.ApplicationId} cannot continue: {problem}. {DescribeRebuild(setup)} To go on with "
            + $"the state as it is instead, run `milena group reset {setup.ApplicationId} {resetOptions}`.");
}
