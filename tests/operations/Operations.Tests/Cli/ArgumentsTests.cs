using Milena.Commands;

namespace Milena.Operations.Tests.Cli;

public sealed class ArgumentsTests
{
    [Theory]
    [InlineData("")]
    [InlineData("@file")]
    [InlineData("-5")]
    [InlineData("--yes")]
    [InlineData("a=b:c")]
    [InlineData("[x]")]
    [InlineData("\"quoted\"")]
    [InlineData("-- a comment\nSELECT 1;")]
    public void A_value_stays_as_it_is_typed(string value)
    {
        var parsed = Parse($"--execute={value}", "first", "-e", value, "second");

        Assert.Equal([value, value], parsed.All("--execute"));
        Assert.Equal(["first", "second"], parsed.Words);
        Assert.False(parsed.Has("--yes"));
    }

    [Fact]
    public void No_word_is_taken_for_the_program_or_for_the_value_of_a_flag()
    {
        var parsed = Parse("/etc/milena", "--yes", "false", "-", "--", "-file");

        Assert.Equal(["/etc/milena", "false", "-", "-file"], parsed.Words);
        Assert.True(parsed.Has("--yes"));
    }

    [Theory]
    [InlineData("The option --execute needs a value.", "-e")]
    [InlineData("The option --execute needs a value.", "-e", "a", "--execute")]
    [InlineData("Unknown option '--exceute'. Did you mean '--execute'?", "--exceute=secret")]
    [InlineData("Unknown option '--no'.", "--no", "--", "word")]
    public void A_mistake_names_its_option(string expected, params string[] arguments) =>
        Assert.StartsWith(expected, Assert.Throws<CommandException>(() => Parse(arguments)).Message);

    private static Arguments Parse(params string[] arguments) =>
        new(arguments, [CommandOptions.WithValue("--execute", "-e"), CommandOptions.Flag("--yes")]);
}
