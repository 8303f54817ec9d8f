using MudBlazor;

namespace Milena.WebConsole.Components.Layout;

/// <summary>Colours and fonts of all pages, in light and dark.</summary>
internal static class ConsoleTheme
{
    // Use only the system fonts of the browser's machine, so that nothing is fetched from other sites.
    private static readonly string[] SystemFonts =
        ["system-ui", "-apple-system", "Segoe UI", "Roboto", "Helvetica Neue", "Noto Sans", "Arial", "sans-serif"];

    public static MudTheme Instance { get; } = new()
    {
        PaletteLight = new PaletteLight
        {
            Primary = "#0f6e6e",
            Secondary = "#5b5bd6",
            Background = "#f7f8f9",
            AppbarBackground = "#ffffff",
            AppbarText = "#1d2a2e",
            DrawerBackground = "#ffffff",
            Success = "#2c7a4b",
            Warning = "#a15c00",
            Error = "#b3261e",
            TextPrimary = "#1d2a2e",
            TextSecondary = "#556468",
            LinesDefault = "#dfe4e6",
            TableLines = "#e6eaec",
        },
        PaletteDark = new PaletteDark
        {
            Primary = "#4fc1b8",
            PrimaryContrastText = "#0b1f1e",
            ErrorContrastText = "#2b0b08",
            WarningContrastText = "#2b1b03",
            SuccessContrastText = "#0b2114",
            DrawerText = "#c6d1d5",
            DrawerIcon = "#a2b0b5",
            Secondary = "#a3a3f5",
            Background = "#12181b",
            Surface = "#1a2226",
            AppbarBackground = "#1a2226",
            AppbarText = "#e5ecee",
            DrawerBackground = "#1a2226",
            Success = "#6fcf97",
            Warning = "#f2b45c",
            Error = "#ff8a80",
            TextPrimary = "#e5ecee",
            TextSecondary = "#a2b0b5",
            LinesDefault = "#2c383d",
            TableLines = "#2c383d",
        },
        Typography = new Typography
        {
            Default = new DefaultTypography { FontFamily = SystemFonts, FontSize = ".875rem", LineHeight = "1.45" },
            H1 = new H1Typography
            {
                FontFamily = SystemFonts,
                FontSize = "1.375rem",
                FontWeight = "600",
                LineHeight = "1.3",
                LetterSpacing = "0",
            },
            H2 = new H2Typography
            {
                FontFamily = SystemFonts,
                FontSize = "1.05rem",
                FontWeight = "600",
                LineHeight = "1.4",
                LetterSpacing = "0",
            },
            Body1 = new Body1Typography { FontFamily = SystemFonts, FontSize = ".875rem", LetterSpacing = "0" },
            Button = new ButtonTypography
            {
                FontFamily = SystemFonts,
                TextTransform = "none",
                FontWeight = "600",
                LetterSpacing = "0",
            },
        },
        LayoutProperties = new LayoutProperties { DefaultBorderRadius = "6px" },
    };
}
