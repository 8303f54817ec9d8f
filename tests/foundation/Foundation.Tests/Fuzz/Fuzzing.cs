using System.Globalization;
using Milena.Support;

namespace Milena.Foundation.Tests.Fuzz;

/// <summary>Controls the seed and the number of cases of the fuzz tests.</summary>
/// <remarks>
/// The environment variables <c>FUZZ_SEED</c> and <c>FUZZ_COUNT</c> (cases per codec and version) override the
/// defaults. <c>PROFILE=nightly</c> runs a hundred times as many cases with a random seed. A failure reports its seed
/// and case number, which are enough to reproduce it.
/// </remarks>
internal static class Fuzzing
{
    private const int UsualSeed = 20260101;
    private const int UsualCount = 200;
    private const int NightlyFactor = 100;

    public static int Seed { get; } = ReadIntVariable("FUZZ_SEED")
        ?? (TestProfile.IsNightly ? Random.Shared.Next() : UsualSeed);

    public static int Count { get; } = ReadIntVariable("FUZZ_COUNT")
        ?? (TestProfile.IsNightly ? NightlyFactor * UsualCount : UsualCount);

    /// <summary>Gives each case its own seed, so that it can be repeated without the cases before it.</summary>
    public static void RunCases(string subject, int cases, Action<Random> attempt)
    {
        for (var number = 0; number < cases; number++)
        {
            try
            {
                attempt(new Random(SeedOf(subject, number)));
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException(
                    $"{subject}, case {number} of FUZZ_SEED={Seed}: {failure.Message}", failure);
            }
        }
    }

    // FNV-1a, since a string's own hash code differs from run to run.
    private static int SeedOf(string subject, int number) =>
        subject.Aggregate(
            unchecked((int)2166136261) ^ Seed ^ (number * 7919),
            (hash, letter) => unchecked((hash ^ letter) * 16777619));

    private static int? ReadIntVariable(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : null;
}
