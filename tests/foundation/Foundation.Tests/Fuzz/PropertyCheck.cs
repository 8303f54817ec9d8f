using FsCheck;
using FsCheck.Fluent;

namespace Milena.Foundation.Tests.Fuzz;

/// <summary>Runs FsCheck with the seed and the number of cases of <see cref="Fuzzing"/>.</summary>
/// <remarks>A failure prints its smallest case, and its seed, which <c>FUZZ_SEED</c> takes.</remarks>
internal static class PropertyCheck
{
    /// <summary>The second half of FsCheck's seed, which must be odd.</summary>
    private const ulong Gamma = 0x9E3779B97F4A7C15;

    /// <summary>Checks a property for any value that FsCheck can generate of a type.</summary>
    public static void ForAll<T>(Action<T> assert) => ForAll(ArbMap.Default.ArbFor<T>(), assert);

    /// <summary>Checks a property for texts that are made of the given pieces.</summary>
    public static void ForAllTexts(string[] pieces, Action<string> assert) =>
        ForAll(Gen.Elements(pieces).ToArbitrary().Array(), chosen => assert(string.Concat(chosen)));

    private static void ForAll<T>(Arbitrary<T> values, Action<T> assert) => Prop.ForAll(values, assert).Check(
        Config.QuickThrowOnFailure
            .WithMaxTest(Fuzzing.Count)
            .WithReplay((ulong)Fuzzing.Seed, Gamma)
            .WithQuietOnSuccess(true));
}
