namespace Milena.Streams;

/// <summary>Names the commands that continue an application whose state is unusable.</summary>
internal static class StateAdvice
{
    /// <param name="hasOffsets">If false, the group may not exist, and deleting it would fail.</param>
    public static string DescribeRebuild(ApplicationSetup setup, bool hasOffsets = true)
    {
        const string Reset = "Stop all instances of the application, delete its topics and offsets, and start it again";
        if (!setup.Options.ChecksState)
        {
            return $"{Reset}.";
        }

        var topics = string.Join(' ', setup.ChangelogTopics.Concat(setup.RepartitionTopics));
        var deleteGroup = hasOffsets ? $"`milena group delete {setup.ApplicationId}`, " : "";
        return $"{Reset}, to rebuild its state from the input that remains: "
            + $"{deleteGroup}`milena topic delete {topics} --if-exists`.";
    }

    public static StreamsException CreateError(ApplicationSetup setup, string problem) =>
        CreateError(setup, problem, DescribeRebuild(setup), resetOptions: "--to +0");

    /// <param name="inputs">The topics that the application would read again.</param>
    public static StreamsException CreateMissingOffsetsError(ApplicationSetup setup, IEnumerable<string> inputs) =>
        CreateError(
            setup,
            "it has state but no offsets, which have expired or were deleted, so it would count records twice",
            DescribeRebuild(setup, hasOffsets: false),
            resetOptions: $"--topic {string.Join(" --topic ", inputs)} --to TIME_OF_ITS_STOP");

    private static StreamsException CreateError(
        ApplicationSetup setup, string problem, string rebuild, string resetOptions) =>
        new($"The application {setup.ApplicationId} cannot continue: {problem}. {rebuild} To go on with the state "
            + $"as it is instead, run `milena group reset {setup.ApplicationId} {resetOptions}`.");
}
