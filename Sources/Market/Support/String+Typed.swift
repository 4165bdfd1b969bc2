import Foundation

extension String {
    /// Without the direction marks and zero-width characters that come along with pasted text.
    /// Do not use it for names or prose, where emoji and some scripts need them.
    var withoutInvisibleMarks: String {
        String(
            UnicodeScalarView(unicodeScalars.filter { !$0.properties.isDefaultIgnorableCodePoint }))
    }

    /// A number or a code without invisible marks and spaces, and with ASCII for full-width forms.
    var asTypedCode: String {
        withoutInvisibleMarks.precomposedStringWithCompatibilityMapping.filter { !$0.isWhitespace }
    }
}
